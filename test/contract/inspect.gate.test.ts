/** Contract of every inspection command: it leaves its input unchanged, and exits quietly under `| head`. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { COMMAND_NAMES } from '../../src/cli/commands.ts';
import { listSegments } from '../../src/format/wal/reader.ts';
import { BIN } from '../cli/program.ts';
import { runCommand } from '../support/command.ts';
import { fixture, memberDir, unpacked, VERSIONS } from '../support/fixtures.ts';
import { INSPECT_CASES, type InspectCase } from '../support/inspect-commands.ts';
import { copyMember, treeOf } from '../support/member-copy.ts';
import { scratch } from '../support/scratch.ts';

const folder = scratch({ after });
const kubernetes = unpacked('kubernetes/k8s-small-after-3.6.db.gz', 'k8s-small-after-3.6.db');

const directories = VERSIONS.map((version) => copyMember(folder, memberDir(version), version));

/** Returns the undamaged inputs for a case. */
function inputsOf({ on }: InspectCase): string[] {
  if (on === 'snap')
    return VERSIONS.map((version) =>
      fixture(`datadir/snap-${version}-0000000000000002-0000000000000015.snap`),
    );
  if (on === 'log') return directories;
  if (on === 'segment')
    return directories.map((path) => listSegments(join(path, 'member', 'wal')).segments[0]!.path);
  const files = [...VERSIONS.map((version) => fixture(`snap/snap-${version}.db`)), kubernetes];
  return on === 'database'
    ? [...files, ...directories, fixture('bbolt/nested.db')]
    : [...files, ...directories];
}

/** Returns the bytes and mtime of a file, or of every file in a directory. */
function contentOf(path: string): unknown {
  const stat = statSync(path, { bigint: true });
  return stat.isDirectory() ? treeOf(path) : [stat.mtimeNs, stat.ino, readFileSync(path).toString('latin1')];
}

const lineOf = (args: readonly string[]): string => args.map((word) => word || "''").join(' ');

describe('every inspection command', () => {
  for (const item of INSPECT_CASES) {
    test(lineOf(item.args), async () => {
      for (const [index, path] of inputsOf(item).entries()) {
        const out = join(folder, `out-${index}`);
        const before = contentOf(path);
        const argv = item.args.map((word) => (word === 'PATH' ? path : word === 'OUT' ? out : word));
        const { exitCode, stderr } = await runCommand(argv);
        assert.doesNotMatch(stderr, /unexpected|Damage:/, path);
        // A comparison fails with 2, where the other commands of `k8s` fail with 1.
        const lacksObjects = exitCode === 2 && argv[1] === 'diff' && stderr.includes('no key begins with');
        assert.ok(lacksObjects || [0, 1, 3].includes(exitCode), `${path}: exit ${exitCode}: ${stderr}`);
        assert.ok(isDeepStrictEqual(contentOf(path), before), `${path} is another one`);
        rmSync(out, { recursive: true, force: true });
      }
    });
  }
});

test('every inspection command has a case', () => {
  const tested = new Set(INSPECT_CASES.map(({ args }) => args.slice(0, 2).join(' ')));
  const isTested = (name: string): boolean =>
    [...tested].some((line) => line === name || line.startsWith(`${name} `));
  const nouns = new Set(INSPECT_CASES.map(({ args }) => args[0]!));
  const missing = COMMAND_NAMES.filter((name) => nouns.has(name.split(' ')[0]!));
  assert.deepEqual(
    missing.filter((name) => !isTested(name)),
    // These need a server, a host or a client. `test/oracle/kv-restore.test.ts` checks that the input of the first is unchanged.
    ['kv restore', 'member replace', 'member stop', 'member start', 'member install', 'k8s serve'],
  );
});

test('a long listing exits quietly when stdout is closed', () => {
  const file = join(folder, 'piped.db');
  copyFileSync(kubernetes, file);
  for (const line of [
    "kv get FILE '' --prefix",
    'kv events FILE -w jsonl',
    'k8s get FILE all,crd,nodes -w jsonl',
    'db page FILE --all',
  ]) {
    const command = `"${process.execPath}" "${BIN}" ${line.replace('FILE', `"${file}"`)}`;
    const { stdout, stderr } = spawnSync(
      'bash',
      ['-c', `${command} | head -n 1; echo "exit \${PIPESTATUS[0]}"`],
      {
        encoding: 'utf8',
      },
    );
    assert.match(stdout, /\nexit 0\n$/, line);
    assert.equal(stderr, '', line);
  }
});
