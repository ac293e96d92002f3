/**
 * Golden tests: text files with command lines and their expected output. A case consists of lines that start with `$ `,
 * a `----` line, stdout, `[stderr]` followed by stderr (if not empty), and `[exit N]`. Unless that is the code of the only
 * call of the program, `[commands exit N N …]` follows, in the order in which the calls end. Lines between cases are
 * comments. The lines of a case run as one shell script in a separate directory with a copy of the fixtures, and with
 * `etcdkit` and `etcdutl` on the path. In `test:full`, each command is a process.
 */
import { spawn } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join, relative } from 'node:path';
import type { Duplex } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { runCommand } from './command.ts';
import { fixture, unpacked } from './fixtures.ts';
import { assertSameHints } from './same-hints.ts';
import { isFull } from './tier.ts';

/** Repository root, relative to `dist/test/support`. */
const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const GOLDEN_FOLDER = join(ROOT, 'test', 'golden');

/** Environment variable that makes the test rewrite the golden files. Review the resulting diff. */
export const GOLDEN_VARIABLE = 'ETCDKIT_GOLDEN';

export interface GoldenCase {
  /** Blank lines and comments before the case. */
  comment: string;
  script: string;
  expected: string;
}

/** Returns all golden files, named by their path under `test/golden`. */
export function goldenFiles(): { name: string; path: string }[] {
  const files = readdirSync(GOLDEN_FOLDER, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith('.txt'))
    .map((entry) => join(entry.parentPath, entry.name));
  return files.sort().map((path) => ({ path, name: relative(GOLDEN_FOLDER, path) }));
}

/** Parses a golden file. Throws if it is malformed. */
export function parseGolden(text: string): GoldenCase[] {
  const cases: GoldenCase[] = [];
  const lines = text.split('\n');
  let at = 0;
  while (at < lines.length) {
    const comment: string[] = [];
    while (at < lines.length && !lines[at]!.startsWith('$ ')) comment.push(lines[at++]!);
    if (at === lines.length) break;
    const script: string[] = [];
    while (lines[at]?.startsWith('$ ')) script.push(lines[at++]!.slice(2));
    // A new case has no expected output yet.
    const expected: string[] = [];
    if (lines[at] === '----') {
      at++;
      for (;;) {
        const line = lines[at++];
        if (line === undefined) throw new Error(`no [exit N] after: ${script.join(' ; ')}`);
        expected.push(line);
        if (/^\[exit \d+\]$/.test(line)) break;
      }
      if (lines[at]?.startsWith('[commands exit ')) expected.push(lines[at++]!);
    }
    cases.push({ comment: comment.join('\n'), script: script.join('\n'), expected: expected.join('\n') });
  }
  return cases;
}

export function formatGolden(cases: readonly GoldenCase[]): string {
  const parts = cases.map(({ comment, script, expected }, index) => {
    const remarks = comment.replace(/^\n+|\n+$/g, '');
    const commands = script.split('\n').map((line) => `$ ${line}`);
    const lines = [...(remarks === '' ? [] : [remarks]), ...commands, '----', expected];
    return `${index === 0 ? '' : '\n'}${lines.join('\n')}\n`;
  });
  return parts.join('');
}

/**
 * Stands in for the program, and passes the call to the test's process, which avoids the startup cost. A command that has
 * input, or that mixes stderr into stdout, gets a process of its own. Descriptor 9 leads to {@link answerCall}.
 */
const RELAY = `#!/bin/sh
at=\${0%/bin/*}
if ! [ /dev/fd/0 -ef /dev/null ] || [ /dev/fd/1 -ef /dev/fd/2 ]; then exec "$at/real/\${0##*/}" "$@"; fi
printf '%s\\0' "$PWD" "$0" "$@" > "$at/words"
env -0 > "$at/environment"
echo >&9
read -r code <&9
cat "$at/stdout"
cat "$at/stderr" >&2
exit "$code"
`;

/** Loaded into each process of Node in a case. Records the exit code of the program, which a pipe would hide. */
const EXIT_HOOK = `
const { appendFileSync } = require('node:fs');
if (require('node:worker_threads').isMainThread && process.argv[1]?.startsWith(__dirname + '/real/'))
  process.on('exit', () => appendFileSync(__dirname + '/exits', ' ' + (process.exitCode ?? 0)));
`;

/** Matches a script with a background job, or in which etcdkit passes its own descriptors to another program. */
const NEEDS_PROCESSES = /(?<![&>])&(?![&\d-])|-command\b|--stream-decoder|k8s serve/;
/** Matches a command that unpacks a fixture. Copying the result is much faster. */
const UNPACKING = /\btar -?xzf ((?:datadir|kubernetes|tail|wal)\/\S+\.tar\.gz)(?= *(?:&&|;|$))/gm;

/** A call of the program in the test's process, with its output before any pipe. */
export interface GoldenCall {
  programPath: string;
  argv: readonly string[];
  environment: Readonly<Record<string, string>>;
  stdout: string;
}

/** Runs one case and returns its output in golden file format, with nondeterministic parts masked. Fills `calls`. */
export async function runGolden(script: string, calls: GoldenCall[] = []): Promise<string> {
  const scratch = mkdtempSync(join(tmpdir(), 'etcdkit-golden-'));
  try {
    const work = join(scratch, 'work');
    copyFixtures(work, script);
    for (const folder of ['bin', 'real']) mkdirSync(join(scratch, folder));
    for (const name of ['etcdkit', 'etcdutl']) {
      symlinkSync(join(ROOT, 'bin', 'etcdkit.js'), join(scratch, 'real', name));
      writeFileSync(join(scratch, 'bin', name), RELAY, { mode: 0o755 });
    }
    writeFileSync(join(scratch, 'exit-hook.cjs'), EXIT_HOOK);
    writeFileSync(join(scratch, 'exits'), '');
    const isLiteral = isFull || NEEDS_PROCESSES.test(script);
    const quick = (): string =>
      script.replace(UNPACKING, (_, path: string) => `cp -a '${unpacked(path, '', 'whole')}/.' .`);
    const result = await (isLiteral
      ? runScript(script, scratch, 'real', calls)
      : runScript(quick(), scratch, 'bin', calls));
    const exits = readFileSync(join(scratch, 'exits'), 'utf8');
    const isShown = exits === '' || exits === ` ${result.exit}`;
    return mask(describeResult(result), work) + (isShown ? '' : `\n[commands exit${exits}]`);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** Copies the folders of the fixtures that the script names. The others stay empty. */
function copyFixtures(work: string, script: string): void {
  for (const entry of readdirSync(fixture(''), { withFileTypes: true })) {
    const target = join(work, entry.name);
    if (entry.isFile() || new RegExp(`\\b${entry.name}\\b`).test(script))
      cpSync(fixture(entry.name), target, { recursive: true });
    else mkdirSync(target, { recursive: true });
  }
}

/** Runs the command that {@link RELAY} described in `scratch`, stores its output there, and returns its exit code. */
async function answerCall(scratch: string, calls: GoldenCall[]): Promise<number> {
  const read = (name: string): string[] => readFileSync(join(scratch, name), 'utf8').split('\0').slice(0, -1);
  const [directory, programPath = '', ...argv] = read('words');
  const environment = Object.fromEntries(
    read('environment').map((pair) => pair.split(/=(.*)/s, 2) as [string, string]),
  );
  const ran = await runCommand(argv, { directory, programPath, environment });
  await assertSameHints(argv, { directory, programPath, environment }, ran);
  calls.push({ programPath, argv, environment, stdout: ran.raw.stdout.toString() });
  writeFileSync(join(scratch, 'stdout'), ran.raw.stdout);
  writeFileSync(join(scratch, 'stderr'), ran.raw.stderr);
  appendFileSync(join(scratch, 'exits'), ` ${ran.exitCode}`);
  return ran.exitCode;
}

interface Result {
  stdout: string;
  stderr: string;
  exit: string;
}

/** Runs a script with the programs of one folder of `scratch`. */
async function runScript(
  script: string,
  scratch: string,
  programs: 'bin' | 'real',
  calls: GoldenCall[],
): Promise<Result> {
  const { ETCDKIT_COMPAT: _, ...environment } = process.env;
  const path = [join(scratch, programs), dirname(process.execPath), process.env['PATH'] ?? ''].join(
    delimiter,
  );
  const hook = `--require ${JSON.stringify(join(scratch, 'exit-hook.cjs'))}`;
  const child = spawn('sh', ['-c', script], {
    cwd: join(scratch, 'work'),
    env: { ...environment, PATH: path, NODE_OPTIONS: hook, TZ: 'UTC', LC_ALL: 'C.UTF-8' },
    stdio: ['ignore', 'pipe', 'pipe', ...Array<'ignore'>(6).fill('ignore'), 'pipe'],
  });
  const result: Result = { stdout: '', stderr: '', exit: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name]!.setEncoding('utf8').on('data', (text: string) => {
      result[name] += text;
    });
  }
  return await new Promise((resolve, reject) => {
    const relay = child.stdio.at(-1) as Duplex;
    const fail = (error: Error): void => {
      relay.destroy();
      reject(error);
    };
    relay.on('data', () => void answerCall(scratch, calls).then((code) => relay.write(`${code}\n`), fail));
    relay.once('error', reject);
    child.once('error', reject);
    child.once('close', (code, signal) => resolve({ ...result, exit: String(code ?? signal) }));
  });
}

function describeResult({ stdout, stderr, exit }: Result): string {
  const end = (text: string): string =>
    text === '' || text.endsWith('\n') ? text : `${text}\n[no line end]\n`;
  return `${end(stdout)}${stderr === '' ? '' : `[stderr]\n${end(stderr)}`}[exit ${exit}]`;
}

function mask(text: string, work: string): string {
  // The line breaks of a sentence depend on the length of the paths in it.
  const joined = (sentence: string): string =>
    sentence.includes(work) ? sentence.replaceAll(/\n +/g, ' ') : sentence;
  return text
    .replaceAll(/^.*(?:\n {7,}(?!etcd)\S.*)+/gm, joined)
    .replaceAll(TABLE_WITH_AGES, maskAges)
    .replaceAll(work, '<work>')
    .replaceAll(process.versions.node, '<node>')
    .replaceAll(CLOCK_REVISION, '<clock>')
    .replaceAll(/(?<=needed in <work>, of )[\d.]+ \w+(?= free)/g, '<space>')
    .replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)/g, '<time>')
    .replace(/(?<![\w.])\d+(?:\.\d+)?(?:ns|µs|ms|s)\b(?! left)/g, (duration) =>
      isSetting(duration) ? duration : '<took>',
    );
}

/** A revision that a restore takes from the clock, or the amount that leads to it. */
const CLOCK_REVISION = /(?<![\w.])[2-9]\d{12}(?![\w.])/g;
const TABLE_WITH_AGES = /^.*\b(?:AGE|LAST SEEN)\b.*(?:\n\S.* {3}.*)+/gm;

/** The ages of Kubernetes objects grow, and with them the widths of their columns. */
function maskAges(table: string): string {
  return table.replaceAll(/\b\d+(?:y\d+d|y|d)\b/g, '<age>').replaceAll(/ {3,}/g, '   ');
}

/** Reports whether a duration is a constant from help or a message, as opposed to a measurement. */
function isSetting(duration: string): boolean {
  return ['10s', '500ms'].includes(duration);
}
