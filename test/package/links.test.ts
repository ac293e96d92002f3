/** Checks the links between the documents, and the references to them in the program. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCommand } from '../support/command.ts';
import { findDeadLinks, readLinks } from '../support/links.ts';
import { readPage } from '../support/pages.ts';
import { projectRoot } from '../support/project.ts';

function filesIn(folder: string, suffix: string): string[] {
  const names = readdirSync(join(projectRoot(), folder), { recursive: true, encoding: 'utf8' });
  return names.filter((name) => name.endsWith(suffix)).map((name) => join(folder, name));
}

const exists = (path: string): boolean => existsSync(join(projectRoot(), path));

const DOCUMENTS = filesIn('docs', '.md');
const SOURCES = filesIn('src', '.ts');
const OTHER_PAGES = ['README.md', 'CONTRIBUTING.md', 'CHANGELOG.md', 'SECURITY.md', 'test/oracle/README.md'];
const PAGES = [...DOCUMENTS, ...OTHER_PAGES, ...filesIn('src', '.md')];
const LINKS = readLinks(projectRoot(), PAGES);

test('every relative link leads to a file and a heading that exist', () => {
  assert.deepEqual(findDeadLinks(projectRoot(), PAGES), []);
});

test('the index links to every page, and the guide for an outage to every runbook', () => {
  const indexOf = (path: string): string =>
    path.includes('/runbooks/') ? 'docs/guides/etcd-is-down.md' : 'docs/README.md';
  assert.deepEqual(
    DOCUMENTS.filter((path) => !LINKS.some(({ page, target }) => page === indexOf(path) && target === path)),
    ['docs/README.md'],
  );
});

test('a runbook links only to runbooks, because the program has no other pages', () => {
  assert.deepEqual(
    LINKS.filter(({ page, target }) => page.includes('/runbooks/') && !target.includes('/runbooks/')),
    [],
  );
});

test('every runbook and page that the source names exists', async () => {
  const text = SOURCES.map(readPage).join('');
  for (const name of new Set(text.match(/(?<="etcdkit runbook )[\w-]+/g)!))
    assert.equal((await runCommand(['runbook', name])).exitCode, 0, name);
  assert.deepEqual(
    text.match(/\bdocs\/[\w/-]+\.md/g)!.filter((path) => !exists(path)),
    [],
  );
});

test('only comments name a page, because a host may have only the binary', () => {
  assert.deepEqual(
    SOURCES.filter((path) => /^(?! *(?:\/\/|\/?\*)).*\bdocs\/[\w/-]+\.md/m.test(readPage(path))),
    [],
  );
});
