/** Fails if a program that follows the docs of a release would break, and the changelog does not say so. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { readFixture } from '../../support/fixtures.ts';
import { projectRoot } from '../../support/project.ts';
import { findBreaks, selectUnannounced } from './breaks.ts';
import { decodeEntries } from './entry.ts';
import { describeSurface, SURFACE_FOLDER } from './surface.ts';

const FILES = readdirSync(SURFACE_FOLDER).filter((name) => name.endsWith('.txt'));

test('the recorded surfaces have the digests in fixtures/README.md', () => {
  const rows = FILES.map((name) => `| surface/${name} | ${hash('sha256', readFixture(`surface/${name}`))} |`);
  const listed =
    readFixture('README.md')
      .toString()
      .match(/^\| surface\/.*/gm) ?? [];
  assert.ok(rows.length > 0);
  assert.deepEqual(new Set(rows), new Set(listed));
});

for (const file of FILES) {
  const version = basename(file, '.txt');
  test(`the changelog names each break of the surface of ${version}`, async () => {
    const recorded = decodeEntries(readFixture(`surface/${file}`).toString());
    const typeNames = new Set(recorded.filter(({ kind }) => kind === 'type').map(({ name }) => name));
    const breaks = findBreaks(recorded, await describeSurface(typeNames));
    const changelog = readFileSync(join(projectRoot(), 'CHANGELOG.md'), 'utf8');
    const unannounced = selectUnannounced(breaks, changelog, version);
    const lines = [
      `These changes break programs that were written for ${version}:`,
      ...unannounced.map(({ name, change }) => `  \`${name}\` ${change}`),
      'Undo each change. If users gain from it, write its upgrade step in CHANGELOG.md instead:',
      `under "### Upgrade" of a version after ${version}, with the name in backticks exactly as above.`,
    ];
    assert.ok(unannounced.length === 0, lines.join('\n'));
  });
}
