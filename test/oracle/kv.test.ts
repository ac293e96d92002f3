// `kv get`, `kv events`, `member ls` and `auth ls` on a backup match etcdctl on its server, byte for byte.
// @needs etcd
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { scratch } from '../support/scratch.ts';
import { program } from './cache.ts';
import { ask, type EtcdServer, etcdctl, skipReason, snapshotSave, startEtcd } from './etcd.ts';
import { toolEnvironment } from './tools.ts';

const skip = skipReason('3.6');
const CLI = new URL('../../src/cli/', import.meta.url);
const TIME_LIMIT_MS = 60_000;

interface Said {
  /** Decoded as `latin1`, which preserves binary output. */
  stdout: string;
  isGood: boolean;
}

/** Runs real etcdctl. */
function theirs(server: EtcdServer, args: readonly string[]): Promise<Said> {
  const { file, args: first } = program('3.6', 'etcdctl');
  const options = { encoding: 'latin1', env: toolEnvironment(), timeout: TIME_LIMIT_MS } as const;
  return new Promise((resolve) => {
    execFile(file, [...first, `--endpoints=${server.endpoint}`, ...args], options, (error, stdout) =>
      resolve({ stdout, isGood: error === null }),
    );
  });
}

/** Runs our commands, all in one process. */
function ours(commands: readonly (readonly string[])[]): Said[] {
  const mark = '\u0000 the end of a command, which was ';
  const script = `
    import { writeOut } from '${CLI.href}../ui/output.js';
    import { run } from '${CLI.href}run.js';
    process.setMaxListeners(0);
    for (const argv of ${JSON.stringify(commands)}) {
      const code = await run({ argv, programPath: 'etcdkit', environment: {} });
      writeOut(${JSON.stringify(mark)} + code + '\\n');
    }`;
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    encoding: 'latin1',
    timeout: TIME_LIMIT_MS,
    maxBuffer: 1 << 28,
  });
  const parts = stdout.split(mark);
  assert.equal(parts.length, commands.length + 1, stderr);
  return commands.map((_, i) => ({
    stdout: i === 0 ? parts[0]! : parts[i]!.slice(parts[i]!.indexOf('\n') + 1),
    isGood: parts[i + 1]!.startsWith('0\n'),
  }));
}

const base64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64');

/** Sends a request through the gateway, since a command line cannot carry arbitrary bytes. */
async function post(server: EtcdServer, path: string, body: object): Promise<void> {
  const response = await fetch(`${server.endpoint}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
  });
  assert.equal(response.status, 200, await response.text());
}

/** Key changes (`latin1`), one revision each. A missing value means a deletion. */
const HISTORY: ReadonlyArray<readonly [key: string, value?: string]> = [
  ['a', 'gone with the compaction'],
  ['a', '1'],
  ['b', '3'],
  ['a/b', ''],
  ['a/c', '{"a":"<&>"}'],
  ['\xff\xfe', 'end'],
  ['a\0b', 'line\nline\r\t\0\x7f'],
  ['\xc3\xbc', '\xe2\x82\xac \xe2\x80\xa8 \xf0\x9f\x98\x80 \xc3 \xed\xa0\x80'],
  ['c', '3'],
  ['b'],
  ['"q"\\', '3'],
  ['b', '2'],
  ['a', '2'],
  ['c'],
  ['a/long', 'x\xc3\xbc'.repeat(70_000)],
  ['a/last', '1'],
];
const COMPACTED = 4;
/** Number of concurrent processes. */
const AT_ONCE = 4;

describe("our output for a backup matches etcdctl's for its server", { skip }, () => {
  const folder = scratch({ after });
  const backup = join(folder, 'backup.db');
  let server: EtcdServer;

  before(async () => {
    server = await startEtcd('3.6', { dataDir: join(folder, 'data') });
    const { stdout } = await ask(server, ['lease', 'grant', '1000', '-w', 'json']);
    const lease = /"ID":(\d+)/.exec(stdout)![1]!;
    for (const [key, value] of HISTORY) {
      const put = { value: base64(value ?? ''), lease: key.startsWith('a') ? lease : '0' };
      const call = value === undefined ? 'kv/deleterange' : 'kv/put';
      await post(server, call, { key: base64(key), ...(value === undefined ? {} : put) });
    }
    await ask(server, ['compaction', String(COMPACTED)]);
    for (const args of [
      ['role', 'add', 'all'],
      ['role', 'grant-permission', 'all', 'readwrite', '', '--prefix'],
      ['role', 'add', 'some'],
      ['role', 'grant-permission', 'some', 'read', 'a'],
      ['role', 'grant-permission', 'some', 'write', 'a', '--prefix'],
      ['role', 'grant-permission', 'some', 'readwrite', 'b', 'd'],
      ['role', 'grant-permission', 'some', 'read', 'x', '--from-key'],
      ['user', 'add', 'anna:secret'],
      ['user', 'grant-role', 'anna', 'some'],
      ['user', 'grant-role', 'anna', 'all'],
      ['user', 'add', 'otto', '--no-password'],
    ])
      await ask(server, args);
    await snapshotSave(server, backup);
  });

  after(() => server.stop());

  /** Compares each command. `own` converts it to our equivalent. */
  async function compare(
    commands: readonly (readonly string[])[],
    own: (args: readonly string[]) => readonly string[],
  ): Promise<void> {
    const said = ours(commands.map(own));
    for (let at = 0; at < commands.length; at += AT_ONCE) {
      const some = commands.slice(at, at + AT_ONCE);
      const expected = await Promise.all(some.map((args) => theirs(server, args)));
      for (const [i, args] of some.entries()) assert.deepEqual(said[at + i], expected[i], args.join(' '));
    }
  }

  const get = ([, ...args]: readonly string[]): readonly string[] => ['kv', 'get', backup, ...args];

  test('every order, with and without a limit', async () => {
    const commands = ['', 'CREATE', 'KEY', 'modify', 'VALUE', 'VERSION'].flatMap((target) =>
      ['', 'ASCEND', 'descend'].flatMap((order) =>
        ['0', '3', '100'].map((limit) => [
          ...['get', '', '--prefix', '-w', 'json', '--limit', limit],
          ...(target === '' ? [] : ['--sort-by', target]),
          ...(order === '' ? [] : ['--order', order]),
        ]),
      ),
    );
    await compare(commands, get);
  });

  test('ranges, revisions, filters and formats', async () => {
    const ranges = [
      ['a'],
      ['none'],
      ['\u00fc'],
      ['b', 'd'],
      ['d', 'b'],
      ['a', ''],
      ['a', '--prefix'],
      ['a', '--from-key'],
      ['', '--from-key'],
      ['', '--prefix'],
    ];
    const options = [
      ['-w', 'simple'],
      ['-w', 'json'],
      ['-w', 'fields'],
      ['-w', 'fields', '--hex', '--count-only'],
      ['--hex', '--keys-only'],
      ['--print-value-only', '--limit', '2'],
      ['-w', 'json', '--keys-only', '--min-mod-rev', '9', '--max-create-rev', '12', '--limit', '1'],
      ['-w', 'json', '--max-mod-rev', '14', '--min-create-rev', '6'],
      ['-w', 'json', '--rev', '11', '--limit', '1'],
    ];
    const commands = ranges.flatMap((range) => options.map((more) => ['get', ...range, ...more]));
    for (let rev = COMPACTED - 1; rev <= HISTORY.length + 2; rev++)
      commands.push(['get', '', '--prefix', '-w', 'json', '--rev', String(rev)]);
    await compare(commands, get);
  });

  test('watch events, with previous values', async () => {
    for (const range of [['', '--prefix'], ['a', '--prefix'], ['a/last']]) {
      for (const from of [COMPACTED, 10]) {
        const [said] = ours([['kv', 'events', backup, ...range, '--from-rev', String(from)]]);
        const own = said!.stdout.replaceAll('"type":"PUT",', '').replaceAll('"type":"DELETE"', '"type":1');
        const args = ['--rev', String(from), '--prev-kv', '-w', 'json', ...range];
        assert.deepEqual(own.trimEnd().split('\n'), await watched(server, args));
      }
    }
  });

  test('members, users and roles', async () => {
    await compare(
      [
        ['member', 'list'],
        ['member', 'list', '-w', 'table'],
      ],
      ([, , ...args]) => ['member', 'ls', backup, '--compat=3.6', ...args],
    );
    const parts = [
      ['auth', 'status'],
      ['user', 'get', 'anna'],
      ['user', 'get', 'otto'],
    ];
    const roles = [
      ['role', 'get', 'all'],
      ['role', 'get', 'some'],
    ];
    const expected = await Promise.all([...parts, ...roles].map((args) => theirs(server, args)));
    const [said] = ours([['auth', 'ls', backup]]);
    // We escape nonprintable characters.
    const seen = expected.map(({ stdout }) => stdout.replaceAll('\0', String.raw`\x00`));
    assert.equal(said!.stdout, seen.join('\n'));
  });
});

/** Returns the events up to the last change, each as JSON. */
async function watched(server: EtcdServer, args: readonly string[]): Promise<string[]> {
  const control = new AbortController();
  let events = '';
  const onLine = (line: string): void => {
    events += `,${/"Events":\[(.*)\],"CompactRevision"/.exec(line)?.[1] ?? ''}`;
    if (events.includes(`"mod_revision":${HISTORY.length + 1},`)) control.abort();
  };
  const options = { endpoint: server.endpoint, onLine, interrupt: control.signal, timeoutMs: TIME_LIMIT_MS };
  await etcdctl('3.6', ['watch', ...args], options);
  return events.slice(1).split(/(?<=\}\}),(?=\{"(?:kv|type)")/);
}
