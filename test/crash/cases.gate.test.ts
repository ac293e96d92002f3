/**
 * Checks that every command that writes has a crash case. A command writes if its imports reach
 * `base/fs/staging.ts`.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { COMMAND_NAMES } from '../../src/cli/commands.ts';
import { CASES_BY_COMMAND } from './cases.ts';

/** The compiled sources, which have no imports of types. */
const SOURCE_DIR = fileURLToPath(new URL('../../src', import.meta.url));
const STAGING = join(SOURCE_DIR, 'base/fs/staging.js');
/** The table of commands. Help and completion import it, but run none of the commands. */
const COMMAND_TABLE = join(SOURCE_DIR, 'cli/commands.js');
/** Every reader imports it. It writes only a temporary copy of a running member. */
const CAPTURE = join(SOURCE_DIR, 'output/capture/capture.js');
const RELATIVE_IMPORT = /\b(?:from |import ?\(?)['"](\.[^'"]+)['"]/g;

const ONLY_SERVICE = 'changes only the service of a host, which test/hosts covers';

/** Commands that import the staging code but have no case, each with the reason. */
const EXEMPT: Readonly<Record<string, string>> = {
  backup:
    'is covered by backup-kills.test.ts and commands/backup/backup.gate.test.ts; its names differ between worlds',
  'backup ls': 'writes only its metrics, with the code of verify, which has a case',
  'backup prune': 'only removes whole files',
  'check disk': 'writes only a temporary file, which it never commits',
  ctl: 'writes only in `ctl snapshot save`, which is the case "save from a running server"',
  drill: 'writes a disposable directory with restore, which has cases',
  'k8s serve': 'writes only a temporary kubeconfig',
  'member install': 'needs a host, and test/hosts kills it after each step',
  'member replace': 'needs a cluster, and test/hosts kills it after each step',
  'member restore': 'needs a host, and test/hosts kills it at each step',
  'member start': ONLY_SERVICE,
  'member stop': ONLY_SERVICE,
  serve: 'is covered by server-faults.test.ts, server-power.test.ts and server-kills.test.ts',
};

function reachesStaging(entry: string): boolean {
  const reached = new Set([join(SOURCE_DIR, entry)]);
  for (const path of reached) {
    if (path === COMMAND_TABLE || path === CAPTURE) continue;
    for (const [, specifier] of readFileSync(path, 'utf8').matchAll(RELATIVE_IMPORT))
      reached.add(resolve(dirname(path), specifier!));
  }
  return reached.has(STAGING);
}

test('every command that writes has a case or an exemption', () => {
  const entries = readFileSync(COMMAND_TABLE, 'utf8').match(/(?<=import\('\.\.\/)commands\/[^']+/g)!;
  assert.equal(entries.length, COMMAND_NAMES.length);
  const commands = [
    ...COMMAND_NAMES.map((name, at) => ({ name, entry: entries[at]! })),
    { name: 'ctl', entry: 'commands/ctl/table.js' },
  ];
  const writing = commands.filter(({ entry }) => reachesStaging(entry)).map(({ name }) => name);
  const listed = [...Object.keys(CASES_BY_COMMAND), ...Object.keys(EXEMPT)];
  assert.deepEqual(listed.toSorted(), writing.toSorted());
});

test('the gate runs one case for each command', () => {
  for (const [command, cases] of Object.entries(CASES_BY_COMMAND))
    assert.equal(cases.filter(({ isInGate, edited }) => isInGate && !edited).length, 1, command);
});
