/**
 * Follows the commands that `upgrade check`, `recover`, `restore` and `migrate` print. None of them may refuse the
 * input, or lead back to a command that has failed. `advice.test.ts` checks what the advice of `verify` promises.
 */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { VERSIONS } from '../support/fixtures.ts';
import { runCommand } from '../support/command.ts';
import { fixture } from '../support/fixtures.ts';
import { copyFixture } from '../support/member-copy.ts';
import { scratch } from '../support/scratch.ts';
import { fullOnly } from '../support/tier.ts';
import { damagedByHand } from './damaged-members.ts';

const STARTS = [
  'upgrade check input --to 3.5',
  'upgrade check input --to 3.7',
  'recover input',
  'restore input --all-members restored',
  'migrate input --to 3.5',
  'migrate input --to 3.7',
];
const DEPTH_MAX = 3;
/** Commands that need a host or a server, or have a placeholder for the operator to fill in. */
const NOT_RUNNABLE =
  /^(?:doctor|ctl|member (?:stop|install))\b|\b(?:DIR|BACKUP-OR-DATA-DIR)\b|^verify restored/;

interface Subject {
  path: string;
  /** An undamaged input of the same cluster, for the placeholder BACKUP. */
  backup?: string;
  /** The first commands. Defaults to all. */
  starts?: readonly string[];
}

/** Runs the last line of `chain` in `directory`, then each command that it prints. Returns the faults. */
async function follow(chain: readonly string[], directory: string, subject: Subject): Promise<string[]> {
  const words = chain.at(-1)!.split(' ');
  const argv = words.map((word) => (word === 'BACKUP' ? subject.backup! : word));
  const { exitCode, raw, stderr } = await runCommand(argv, { directory });
  const trail = chain.join(' → ');
  // Only a search shows that no record is left, so that is a result.
  if (chain.length > 1 && /^Error: (?!nothing can be recovered)/m.test(stderr))
    return [`${trail}: ${stderr}`];
  if (chain.length === DEPTH_MAX || (exitCode === 0 && chain.length > 1)) return [];
  const text = raw.stdout.toString() + raw.stderr.toString();
  const hints = new Set(Array.from(text.matchAll(/^ +etcdkit (.*)$/gm), ([, line]) => line!));
  const faults: string[] = [];
  for (const hint of hints) {
    if (NOT_RUNNABLE.test(hint) || (hint.includes('BACKUP') && !subject.backup)) continue;
    if (chain.includes(hint)) faults.push(`${trail} leads back to ${hint}`);
    else {
      // Each hint is an alternative, so it gets the files as the command has left them.
      const copy = `${directory}-next`;
      cpSync(directory, copy, { recursive: true });
      faults.push(...(await follow([...chain, hint], copy, subject)));
      rmSync(copy, { recursive: true });
    }
  }
  return faults;
}

async function faultsOf(t: TestContext, what: string, subject: Subject): Promise<string[]> {
  const faults: string[] = [];
  const directory = join(scratch(t), 'run');
  for (const start of subject.starts ?? STARTS) {
    cpSync(subject.path, join(directory, 'input'), { recursive: true });
    faults.push(...(await follow([start], directory, subject)).map((fault) => `${what}: ${fault}`));
    rmSync(directory, { recursive: true });
  }
  return faults;
}

test('the hints for a damaged member can be followed', { skip: fullOnly }, async (t) => {
  const faults: string[] = [];
  for await (const { what, path, original } of damagedByHand(t))
    faults.push(...(await faultsOf(t, what, { path, backup: original })));
  assert.deepEqual(faults, []);
});

test('the hints for a file can be followed', async (t) => {
  const backup = readFileSync(fixture('snap/snap-3.6.db'));
  const files = {
    'a backup': backup,
    'a backup of 3.4': readFileSync(fixture('snap/snap-3.4.db')),
    'a backup of 3.7': readFileSync(fixture('snap/snap-3.7.db')),
    'a database': backup.subarray(0, -32),
    'a cut trailer': backup.subarray(0, -10),
    'half of a backup': backup.subarray(0, backup.length / 2),
    'the meta pages alone': backup.subarray(0, 8192),
    'a wrong SHA-256': Buffer.from(backup).fill(1, backup.length - 1),
    'a zeroed page': Buffer.from(backup).fill(0, 2 * 4096, 3 * 4096),
    zeros: Buffer.alloc(backup.length),
    text: Buffer.from('text\n'.repeat(999)),
    'an empty file': Buffer.alloc(0),
  };
  const path = join(scratch(t), 'file');
  const faults: string[] = [];
  for (const [what, bytes] of Object.entries(files)) {
    writeFileSync(path, bytes);
    // migrate does not read a file, so its hint is for an intact backup.
    const starts = STARTS.filter((start) => what.startsWith('a backup') || !start.startsWith('migrate'));
    faults.push(...(await faultsOf(t, what, { path, starts })));
  }
  assert.deepEqual(faults, []);
});

test('the hints for a member of real etcd can be followed', { skip: fullOnly }, async (t) => {
  const faults: string[] = [];
  for (const version of VERSIONS) {
    const path = copyFixture(scratch(t), version);
    faults.push(...(await faultsOf(t, `etcd ${version}`, { path })));
  }
  assert.deepEqual(faults, []);
});
