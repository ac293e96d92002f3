/** Writes docs/guides/report.png: the report on a Kubernetes fixture in which one page is overwritten with zeros. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { plainContext } from '../../src/context.ts';
import { report } from '../../src/commands/report/report.ts';
import { kubernetesDatabase } from '../support/kubernetes.ts';
import { projectRoot } from '../support/project.ts';
import { launchChromium } from './browser.ts';

const PAGE_SIZE = 4096;
const LEAF = 101;

const picture = join(projectRoot(), 'docs/guides/report.png');
const folder = mkdtempSync(join(tmpdir(), 'etcdkit-picture-'));
const browser = await launchChromium();
try {
  process.chdir(folder);
  const backup = readFileSync(kubernetesDatabase('k8s-small-after'));
  writeFileSync('backup.db', backup.fill(0, LEAF * PAGE_SIZE, (LEAF + 1) * PAGE_SIZE));
  await report('backup.db', { output: 'report.html' }, plainContext());
  const page = await browser.newPage({ viewport: { width: 1170, height: 800 } });
  await page.goto(pathToFileURL('report.html').href);
  await page.screenshot({ path: picture, fullPage: true });
} finally {
  await browser.close();
  rmSync(folder, { recursive: true });
}
