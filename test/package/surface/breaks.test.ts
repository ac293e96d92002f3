import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findBreaks, selectUnannounced } from './breaks.ts';
import { decodeEntries } from './entry.ts';

function listBroken(before: string, after: string): string[] {
  return findBreaks(decodeEntries(before), decodeEntries(after)).map(({ name }) => name);
}

const COMMAND = 'command etcdkit du: operands=1';
const FLAG = 'flag etcdkit du --depth';
const FIELD = 'field DuResult.revision';

test('a removed name, a removed spelling and a changed type are breaks', () => {
  assert.deepEqual(listBroken(`${FIELD}: number`, `${FIELD}Max: number`), ['DuResult.revision']);
  assert.deepEqual(listBroken(`${FIELD}: number`, `${FIELD}: null; number`), ['DuResult.revision']);
  assert.deepEqual(listBroken(`${FLAG}: -d; integer`, `${FLAG}: integer`), ['etcdkit du --depth']);
  assert.deepEqual(listBroken(`${FLAG}\n${FLAG}=all`, FLAG), ['etcdkit du --depth=all']);
});

test('a new name, a new word and a new spelling are not breaks', () => {
  assert.deepEqual(listBroken(`${FLAG}: text`, `${FLAG}: -d; text\n${FLAG}=all\n${FIELD}: number`), []);
});

test('a new requirement is a break, unless its command is new', () => {
  const required = `${COMMAND}\n${FLAG}: required; text`;
  assert.deepEqual(listBroken(COMMAND, required), ['etcdkit du --depth']);
  assert.deepEqual(listBroken(`${COMMAND}\n${FLAG}: text`, required), ['etcdkit du --depth']);
  assert.deepEqual(listBroken(required, `${COMMAND}\n${FLAG}: text`), []);
  assert.deepEqual(listBroken(FIELD, `${FIELD}\n${required}`), []);
});

test('a removed name stands for its parts, but not for a longer name', () => {
  assert.deepEqual(listBroken(`${COMMAND}\n${FLAG}`, FIELD), ['etcdkit du']);
  assert.deepEqual(listBroken(`${FLAG}\n${FLAG}-max`, FIELD), [
    'etcdkit du --depth',
    'etcdkit du --depth-max',
  ]);
});

function isAnnounced(name: string, changelog: string): boolean {
  return (
    selectUnannounced([{ name, change: 'is gone' }], `# Changelog\n\n${changelog}\n`, '0.2.0').length === 0
  );
}

test('only the whole name in backticks announces a break', () => {
  const announces = (text: string, name = 'DuResult.revision'): boolean =>
    isAnnounced(name, `## 0.3.0\n\n### Upgrade\n\n${text}`);
  assert.ok(announces('- Read `rev` instead of `DuResult.revision`.'));
  assert.ok(announces('```sh\n# a `\n```\n- `etcdkit du\n  --depth` is gone.', 'etcdkit du --depth'));
  assert.ok(announces('- `etcdkit * --rev` is gone.', 'etcdkit kv get --rev'));
  assert.ok(announces('- `*Options.rev` is gone.', 'KvGetOptions.rev'));
  for (const text of ['`revision`', '`DuResult`', '`DuResult.revisions`', 'DuResult.revision', '`*`'])
    assert.ok(!announces(text), text);
});

test('only the section Upgrade of a later version announces a break', () => {
  const announces = (headings: string): boolean => isAnnounced('A.b', `${headings}\n\n- \`A.b\` is gone.`);
  assert.ok(announces('## 0.10.0\n### Upgrade'));
  assert.ok(announces('## 0.4.0\n### New\n## 0.3.0\n### Upgrade'));
  assert.ok(!announces('## 0.3.0'));
  assert.ok(!announces('## 0.3.0\n### Upgrade\n### New'));
  assert.ok(!announces('## 0.3.0\n### Upgrade\n## 0.2.0\n### Upgrade'));
});
