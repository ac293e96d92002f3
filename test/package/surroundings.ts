/** Checks that a program does not depend on the directories around it. yargs looks for files in them by default. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { fixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';

const COMMANDS = [
  ['verify', fixture('snap/snap-3.6.db')],
  ['ctl', 'version'],
  ['verify', '--help'],
];
/** `verify` tests whether this folder exists, because it prints a command that creates it. */
const SUGGESTED_FOLDER = 'out';
/** The path of a call in the output of strace. */
const TRACED_PATH = /^\d+ +(?!execve|getcwd)\w+\([^"\n]*"([^"]+)"/gm;

/** Runs some commands in a working directory that has been removed. `program` is a command without arguments. */
export function assertRunsInRemovedDirectory(t: TestContext, program: readonly string[]): void {
  for (const args of COMMANDS) {
    const cwd = join(scratch(t), 'removed');
    mkdirSync(cwd);
    const script = ['-c', 'rmdir ../removed && exec "$@"', 'sh', ...program, ...args];
    assert.match(execFileSync('sh', script, { cwd, encoding: 'utf8' }), /GOOD|version|Flags:/);
  }
}

/** Traces some commands, and rejects any use of the working directory, of a package.json or of translations. */
export function assertIgnoresSurroundings(t: TestContext, program: readonly string[]): void {
  const [cwd, trace] = [scratch(t), join(scratch(t), 'trace')];
  const isForeign = (path: string): boolean =>
    (!path.startsWith('/') && path !== SUGGESTED_FOLDER) ||
    path.startsWith(cwd) ||
    /\/package\.json$|\/locales\//.test(path);
  for (const args of COMMANDS) {
    execFileSync('strace', ['-f', '-e', 'trace=%file', '-o', trace, ...program, ...args], { cwd });
    const paths = Array.from(readFileSync(trace, 'utf8').matchAll(TRACED_PATH), (match) => match[1]!);
    assert.ok(paths.length > 0);
    // The bundled packages look below a directory that does not exist.
    assert.deepEqual(
      paths.filter((path) => isForeign(path) && !path.startsWith('/etcdkit-bundle/')),
      [],
    );
  }
}
