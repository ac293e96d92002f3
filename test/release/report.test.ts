/** Opens the HTML report in real Chromium. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test, type TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { runProgram } from '../cli/program.ts';
import { buildDatabase, put } from '../store/database-builder.ts';
import { kubernetesDatabase } from '../support/kubernetes.ts';
import { scratch } from '../support/scratch.ts';
import { launchChromium } from './browser.ts';

const PAGE_SIZE = 4096;
const folder = scratch({ after });

function reportOn(name: string, bytes: Uint8Array, ...others: string[]): string {
  const [input, output] = [join(folder, `${name}.db`), join(folder, `${name}.html`)];
  writeFileSync(input, bytes);
  const { stdout, stderr } = runProgram(['report', input, ...others, '--show-keys', '-o', output]);
  assert.match(stdout, /^wrote /m, stderr);
  return pathToFileURL(output).href;
}

const DAMAGED = reportOn(
  'damaged',
  readFileSync(kubernetesDatabase('k8s-small-after')).fill(0, 101 * PAGE_SIZE, 102 * PAGE_SIZE),
  kubernetesDatabase('k8s-small'),
);

let browser: Browser;
before(async () => {
  browser = await launchChromium();
});
after(() => browser.close());

async function newPage(t: TestContext): Promise<Page> {
  const page = await browser.newPage();
  t.after(() => page.close());
  return page;
}

/** Opens a report. Fails if it requests anything else, or if the browser logs a message. */
async function open(t: TestContext, url = DAMAGED): Promise<Page> {
  const page = await newPage(t);
  const events: string[] = [];
  page.on('request', (request) => events.push(request.url()));
  page.on('console', (message) => events.push(message.text()));
  page.on('pageerror', (error) => events.push(error.message));
  await page.goto(url, { waitUntil: 'networkidle' });
  assert.deepEqual(events, [url]);
  return page;
}

const visibleViews = (page: Page): Promise<string[]> => page.locator('.view:visible h3').allTextContents();

/** Returns the relative luminance of an element's colour, as WCAG defines it. */
async function luminance(page: Page, selector: string, property: string): Promise<number> {
  const colour = await page.evaluate<string>(
    `getComputedStyle(document.querySelector('${selector}')).${property}`,
  );
  const [red = 0, green = 0, blue = 0] = colour
    .match(/\d+/g)!
    .map((channel) => ((Number(channel) / 255 + 0.055) / 1.055) ** 2.4);
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

test('opens within 2 s, without a request or a console message', async (t) => {
  const page = await open(t);
  assert.equal(await page.locator('main > .verdict strong').innerText(), 'DAMAGED');
  for (const selector of ['#view-kind .treemap', '.map .damaged', '.chart', '#busiest-keys', '#diff-groups'])
    assert.ok(await page.locator(selector).isVisible(), selector);
  const loadMs = await page.evaluate<number>(`performance.getEntriesByType('navigation')[0].duration`);
  assert.ok(loadMs > 0 && loadMs < 2000, `${loadMs} ms`);
});

test('forbids the network and scripts, even to injected markup', async (t) => {
  const page = await open(t);
  const violated = await page.evaluate<string[]>(`new Promise((resolve) => {
    const directives = [];
    document.addEventListener('securitypolicyviolation', ({ effectiveDirective }) => {
      if (directives.push(effectiveDirective) === 2) resolve(directives.sort());
    });
    document.body.insertAdjacentHTML('beforeend', '<img src="http://127.0.0.1:9/" onerror="document.title = 1">');
    setTimeout(() => resolve(directives), 20000);
  })`);
  assert.deepEqual(violated, ['img-src', 'script-src-attr']);
});

test('shows a hostile key as text', async (t) => {
  const key = `/registry/pods/<img src=x>"'/<script>alert(1)`;
  const page = await open(t, reportOn('hostile', buildDatabase({ records: [put(2, key)] })));
  assert.equal(await page.locator('#busiest-keys tbody th').innerText(), key);
  assert.equal(await page.locator('img, script').count(), 0);
});

test('works with the keyboard alone', async (t) => {
  const page = await open(t);
  const press = async (...keys: string[]): Promise<void> => {
    for (const key of keys) await page.keyboard.press(key);
  };
  await press('Tab', 'Tab');
  assert.equal(await page.locator(':focus').innerText(), 'Space');
  await press('Enter', 'Tab');
  assert.deepEqual(await visibleViews(page), ['By kind']);
  assert.equal(
    await page.evaluate(`getComputedStyle(document.querySelector(':focus + label')).outlineStyle`),
    'solid',
  );
  await press('ArrowRight');
  assert.deepEqual(await visibleViews(page), ['By namespace']);
  assert.ok(await page.locator('#space-namespace').isHidden());
  await press('Tab', 'Enter');
  assert.ok(await page.locator('#space-namespace').isVisible());
  for (const table of ['#parts', '#write-bins', '#page-kinds', '#diff-keys']) {
    await press('Tab', 'Space');
    assert.ok(await page.locator(table).isVisible(), table);
  }
});

for (const colorScheme of ['light', 'dark'] as const) {
  test(`is readable in the ${colorScheme} scheme`, async (t) => {
    const page = await open(t);
    await page.emulateMedia({ colorScheme });
    const card = await luminance(page, 'section', 'backgroundColor');
    assert.equal(card > 0.5, colorScheme === 'light');
    const assertContrast = (a: number, b: number, what: string): void =>
      assert.ok((Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05) >= 4.5, what);
    for (const selector of ['h2', '.note', '.bad', 'summary', '.verdict strong'])
      assertContrast(await luminance(page, selector, 'color'), card, selector);
    const label = await luminance(page, '.treemap text', 'fill');
    for (let hue = 0; hue < 8; hue++)
      assertContrast(await luminance(page, `.hue${hue} rect`, 'fill'), label, `hue ${hue}`);
  });
}

test('fits a narrow window', async (t) => {
  const page = await open(t);
  await page.setViewportSize({ width: 480, height: 800 });
  assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 480);
});

test('keeps its labels readable at 500 px', async (t) => {
  const page = await open(t);
  await page.setViewportSize({ width: 500, height: 800 });
  const heights = await page.evaluate<number[]>(
    `[...document.querySelectorAll('svg text')].map((text) => text.getBoundingClientRect().height).filter(Boolean)`,
  );
  assert.ok(heights.length > 10 && Math.min(...heights) >= 11, heights.join());
});

test('prints every view and table in the light scheme', async (t) => {
  const page = await open(t);
  await page.emulateMedia({ media: 'print', colorScheme: 'dark' });
  assert.deepEqual(await visibleViews(page), ['By kind', 'By namespace', 'By prefix']);
  assert.ok((await luminance(page, 'section', 'backgroundColor')) > 0.5);
  assert.ok(await page.locator('nav').isHidden());
  assert.ok(
    await page.evaluate(`[...document.querySelectorAll('table')].every((table) => table.checkVisibility())`),
  );
  const pageCount = (await page.pdf({ format: 'A4' })).toString('latin1').match(/\/Type \/Page\b/g)!.length;
  assert.ok(pageCount >= 3 && pageCount <= 12, `${pageCount} pages`);
});
