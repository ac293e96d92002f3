/** Checks the links and the index of the documents, and runs a walk-through on the backup that it was written for. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { runGolden } from '../support/golden.ts';
import { projectRoot } from '../support/project.ts';

const HEADING = '## A namespace was deleted at noon';
const BACKUP = 'gunzip -c kubernetes/k8s-small-after-3.6.db.gz > backup.db';
/** Marks omitted lines. */
const GAP = '…';

interface Step {
  command: string;
  shown: string[];
}

function stepsUnder(heading: string): Step[] {
  const text = readFileSync(join(projectRoot(), 'docs/inspect.md'), 'utf8');
  const block = text.slice(text.indexOf(heading)).split('```')[1]!;
  return block
    .split(/^\$ /m)
    .slice(1)
    .map((part) => {
      const [command = '', ...shown] = part.trimEnd().split('\n');
      return { command, shown };
    });
}

test('finds and recovers a deleted namespace', async () => {
  const steps = stepsUnder(HEADING);
  assert.ok(steps.length >= 4);
  for (const { command, shown } of steps) {
    const said = (await runGolden(`${BACKUP}\n${command}`)).split('\n');
    let at = 0;
    for (const line of shown) {
      if (line === GAP || line === '') continue;
      // Timestamps are masked in the program's output.
      const expected = line.replace(/\d{4}-\d\d-\d\dT[\d:]+Z/g, '<time>');
      const found = said.indexOf(expected, at);
      assert.ok(found >= at, `${command}\ndoes not say: ${line}\nbut:\n${said.join('\n')}`);
      at = found + 1;
    }
  }
});

const pagesIn = (isRecursive: boolean): string[] =>
  readdirSync(join(projectRoot(), 'docs'), { recursive: isRecursive, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.md'),
  );

test('the index links to every page', () => {
  const index = readFileSync(join(projectRoot(), 'docs/README.md'), 'utf8');
  assert.deepEqual(
    pagesIn(false).filter((name) => !index.includes(`](${name})`)),
    ['README.md'],
  );
});

/** Returns the anchors of a page's headings, as GitHub forms them. */
function anchorsOf(path: string): string[] {
  const headings =
    readFileSync(path, 'utf8')
      .toLowerCase()
      .match(/(?<=^#+ ).*/gm) ?? [];
  return headings.map((heading) => heading.replace(/[^\w -]/g, '').replaceAll(' ', '-'));
}

test('every relative link leads to a file and a heading that exist', () => {
  const broken: string[] = [];
  for (const name of ['README.md', ...pagesIn(true).map((page) => `docs/${page}`)]) {
    const path = join(projectRoot(), name);
    for (const [link, file, anchor] of readFileSync(path, 'utf8').matchAll(
      /\]\(([\w./-]*)(?:#([\w-]+))?\)/g,
    )) {
      const target = file ? join(dirname(path), file) : path;
      if (!existsSync(target) || (anchor && !anchorsOf(target).includes(anchor)))
        broken.push(`${name}: ${link}`);
    }
  }
  assert.deepEqual(broken, []);
});
