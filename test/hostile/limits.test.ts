/** Passes each limit of docs/reference/limits.md through the real program, under a cap on CPU time and memory. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { MemorySource } from '../../src/base/fs/source.ts';
import { encodeMetaPage, readMetas } from '../../src/format/bolt/meta.ts';
import { encodeIndex } from '../../src/store/schema/rows.ts';
import { buildDatabase, type Pair, put, sealed } from '../store/database-builder.ts';
import { tarEntry, tarOf, zipOf } from '../support/archives.ts';
import { startBackupSource } from '../support/backup-source.ts';
import { readFixture } from '../support/fixtures.ts';
import { nestedJson, type ObjectWrites, widgetJson, writeKubeBackup } from '../support/kubernetes.ts';
import { RECIPIENT, writeFiles } from '../support/layouts.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';
import { SimulatedMember } from '../support/simulated-member.ts';
import { unwrapped } from '../support/text.ts';

const CPU_SECONDS_MAX = 20;
const HEAP_MIB_MAX = 400;
/** It covers buffers, which lie outside of the heap. */
const DATA_KIB_MAX = 1 << 20;
const OUTPUT_BYTES_MAX = 16 << 20;

/** A tmpfs has no room for twice as much. */
const HUGE_SIZE = 2 ** 38;

const BACKUP = readFixture('snap/snap-3.6.db');
const WIDGET_KEY = 'example.com/widgets/a/w';
const DIFF = 'diff b.db@2 b.db@3 --values';

interface Case {
  /** Writes the inputs into the working directory. */
  write: (directory: string, t: TestContext) => unknown;
  /** The expected text by command line. It is searched in the output, and in the files below `out`. */
  runs: Record<string, RegExp>;
  /** The shell text before the program. */
  launcher?: string;
  /** Starts a server, and returns the flags that lead to it. */
  serve?: (t: TestContext) => Promise<string>;
}

async function runCapped(directory: string, line: string, launcher = 'exec'): Promise<string> {
  const program = [
    process.execPath,
    `--max-old-space-size=${HEAP_MIB_MAX}`,
    join(projectRoot(), 'bin/etcdkit.js'),
  ];
  const script = `ulimit -t ${CPU_SECONDS_MAX} && ulimit -d ${DATA_KIB_MAX} && ${launcher} "$@"`;
  const child = spawn('sh', ['-c', script, 'sh', ...program, ...line.split(' ')], { cwd: directory });
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
  assert.equal(child.signalCode, null, `${line}: ${stderr.slice(0, 500)}`);
  assert.doesNotMatch(stderr, /unexpected/, line);
  const entries = line.endsWith(' out')
    ? readdirSync(directory, { recursive: true, withFileTypes: true })
    : [];
  const files = entries.filter(
    (entry) => entry.isFile() && entry.parentPath.startsWith(join(directory, 'out')),
  );
  const written = files.map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8')).join('');
  assert.ok(stdout.length + written.length < OUTPUT_BYTES_MAX, line);
  return unwrapped(stderr) + stdout + written;
}

const file =
  (name: string, content: () => Uint8Array) =>
  (directory: string): void =>
    writeFileSync(join(directory, name), content());
const backup =
  (writes: () => ObjectWrites) =>
  (directory: string): void =>
    void writeKubeBackup(join(directory, 'b.db'), writes());
/** Stores two versions of a key, at the revisions 2 and 3. */
const versions = (key: string, make: (version: number) => string): Case['write'] =>
  backup(() => [1, 2].map((version) => [key, make(version)]));
const repeated = (count: number, make: (index: number) => string, separator = ''): string =>
  Array.from({ length: count }, (_, index) => make(index)).join(separator);
const digits = (digit: number, count: number): string => `[${`${digit},`.repeat(count)}0]`;
const deepList = (version: number): string => widgetJson(nestedJson(998, digits(version, 700_000)));
/** Returns the start of a zstd frame. */
const zstdFrame = (header: string): Buffer => Buffer.from(`28b52ffd${header}`.padEnd(64, '0'), 'hex');

/** The cases by the first cell of their row. */
const LIMITS: Record<string, Case> = {
  'a file of settings, keys, certificates, passwords or facts': {
    write(directory) {
      writeFileSync(join(directory, 'b.db'), BACKUP);
      writeFileSync(join(directory, 'big'), '');
      truncateSync(join(directory, 'big'), 4 * 2 ** 30);
    },
    runs: { 'verify b.db --encryption-config big': /16 MiB/, 'doctor --facts big': /16 MiB/ },
  },
  'a password for `edit`': {
    write: file('b.db', () => BACKUP),
    launcher: `echo ${'x'.repeat(73)} |`,
    runs: { 'edit b.db -o c.db --password root': /73 bytes, expected 1 to 72/ },
  },
  'YAML that is read': {
    write(directory, t) {
      const deep = (version: number): string => `${'- '.repeat(400_000)}${version}`;
      versions('x', deep)(directory, t);
      writeFileSync(join(directory, 'deep'), deep(1));
      writeFileSync(join(directory, 'long'), `a: ${digits(1, 5_000_000)}`);
    },
    runs: {
      [DIFF]: /1" → .*2"/,
      'verify b.db --encryption-config deep': /limit of 100 levels/,
      'verify b.db --encryption-config long': /limit of 300,000 tokens/,
    },
  },
  'nesting of a JSON object': {
    write: versions(WIDGET_KEY, (version) => widgetJson(nestedJson(9999, String(version)))),
    runs: {
      'k8s get b.db widgets -n a -o json': /limit of 1,000 levels/,
      'k8s get b.db widgets w -n a -o yaml': /limit of 1,000 levels/,
      'k8s extract b.db -o out': /limit of 1,000 levels/,
      'k8s diff b.db@2 b.db@3': /limit of 1,000 levels/,
      [DIFF]: /differ from byte/,
    },
  },
  'indentation of an object': {
    write: versions(WIDGET_KEY, deepList),
    runs: {
      'k8s get b.db widgets -n a -o json': /\[2,2,2,/,
      'k8s get b.db widgets -n a -o yaml': /\[2,2,2,/,
      'k8s extract b.db -o out': /\[2,2,2,/,
    },
  },
  'path of a changed field': {
    write(directory, t) {
      versions(WIDGET_KEY, deepList)(directory, t);
      const records = [1, 2].map((version) =>
        put(version + 1, 'k', { value: deepList(version), version, createRevision: 2 }),
      );
      writeFileSync(join(directory, 'h.db'), sealed(buildDatabase({ records })));
    },
    runs: {
      [DIFF]: /~ spec(\.a){63}: /,
      'kv history h.db k --diff -w json': /"field":"spec(\.a){63}"/,
      'k8s diff b.db@2 b.db@3 -n a --revert -o out': /"op":"replace","path":"\/spec(\/a){62}"/,
    },
  },
  'a value that is compared by its fields': {
    write: versions('x', (version) => `{"a":${version},"b":"${'x'.repeat(4 << 20)}"}`),
    runs: { [DIFF]: /differ from byte 5 on/ },
  },
  'a YAML value that is compared by its fields': {
    write: versions('x', (version) => `a: ${version}\nb: c\nd: e\nf: ${'x'.repeat(1 << 20)}\n`),
    runs: { [DIFF]: /-a: 1\n +\+a: 2/ },
  },
  'lines of two texts that are compared': {
    write: versions('x', (version) => `${version}\n${'x\n'.repeat(50_000)}`),
    runs: { [DIFF]: /~ "1\\nx.* → "2\\nx/ },
  },
  'changed lines of a text': {
    write: versions('x', (version) => repeated(40_000, (index) => `line ${index} of ${version}\n`)),
    runs: { [DIFF]: /~ "line 0 of 1.* → "line 0 of 2/ },
  },
  'database of a running member': {
    write(directory) {
      const database = Buffer.from(BACKUP.subarray(0, -32));
      const { live } = readMetas(new MemorySource(database));
      const highWaterMark = HUGE_SIZE / live.pageSize;
      database.set(encodeMetaPage({ ...live, highWaterMark }), live.page * live.pageSize);
      writeFileSync(join(directory, 'db'), database);
      truncateSync(join(directory, 'db'), HUGE_SIZE);
    },
    // A copy would exceed this limit on the size of a file.
    launcher: 'ulimit -f 8 && TMPDIR=/dev/shm exec flock db',
    runs: { 'kv ls db -w json': /"name":"key1"/ },
  },
  'records in memory while a WAL is applied': {
    async write(directory, t) {
      const member = await SimulatedMember.start(t);
      for (let index = 0; index < 280; index++)
        member.append({ put: { key: Buffer.from(`k${index}`), value: Buffer.alloc(1 << 20, 'x') } });
      const cuts = Array.from({ length: 4 }, (_, index) => 60 * (index + 1));
      renameSync(await member.directory({ cuts }), join(directory, 'member'));
    },
    // In memory, these records would take the process above 1.1 GiB, and so past its cap.
    runs: { 'recover member': /CONSISTENT up to revision 281/ },
  },
  'rows of a bucket other than `key` and `lease`': {
    write: file('b.db', () => {
      const rows = Array.from({ length: 1_000_001 }, (_, index): Pair => [
        encodeIndex(index),
        Buffer.alloc(0),
      ]);
      return sealed(buildDatabase({ buckets: { members_removed: rows } }));
    }),
    runs: {
      'verify b.db': /UNCHECKED.*limit\s+of\s+1,000,000\s+rows/s,
      'member ls b.db': /limit of 1,000,000 rows/,
    },
  },
  'files of `backup --include`': {
    write(directory) {
      writeFiles(directory, { 'pki/small': BACKUP, 'pki/big': BACKUP });
      truncateSync(join(directory, 'pki/big'), 4 * 2 ** 30);
    },
    serve: async (t) => ` --endpoints ${(await startBackupSource(t)).endpoint}`,
    runs: { [`backup backups --include pki --encrypt-to ${RECIPIENT}`]: /the limit is 2000 files and 1[67]/ },
  },
  'unpacked size of an archive': {
    write: file('b.gz', () => gzipSync(BACKUP)),
    runs: { 'verify b.gz --max-size 1000': /more than 1000 bytes/ },
  },
  'compression ratio of an archive': {
    write: file('b.gz', () => {
      const zeros = gzipSync(Buffer.alloc(16 << 20));
      return Buffer.concat([gzipSync(BACKUP), ...Array<Buffer>(256).fill(zeros)]);
    }),
    runs: { 'verify b.gz': /over 250 times as much/ },
  },
  'entries of an archive': {
    write: file('b.tar', () =>
      tarOf(Object.fromEntries(Array.from({ length: 20_001 }, (_, index) => [`f${index}`, Buffer.alloc(0)]))),
    ),
    runs: { 'verify b.tar': /more than 20000 entries/ },
  },
  'name of an archive entry': {
    write(directory) {
      const names = {
        long: 'abcdefghijklmnopqrst/'.repeat(50),
        part: 'a'.repeat(256),
        deep: 'a/'.repeat(64),
      };
      for (const [kind, name] of Object.entries(names))
        writeFileSync(join(directory, `${kind}.zip`), zipOf({ 'b.db': BACKUP, [`${name}x`]: BACKUP }));
    },
    runs: {
      'verify long.zip': /1024\s+characters/,
      'verify part.zip': /255\s+bytes/,
      'verify deep.zip': /64\s+levels/,
    },
  },
  'PAX records and map of holes of a tar entry': {
    write(directory) {
      const rest = tarOf({ 'b.db': BACKUP });
      const records = (content: Buffer): Buffer => tarEntry({ name: 'x', type: 'x', content });
      const sparse = '22 GNU.sparse.major=1\n22 GNU.sparse.minor=0\n25 GNU.sparse.realsize=1\n';
      const map = tarEntry({ name: 'holes', content: Buffer.from(`2000000\n${'0\n'.repeat(4_000_000)}`) });
      writeFiles(directory, {
        'records.tar': Buffer.concat([records(Buffer.alloc(4 << 20)), rest]),
        'map.tar': Buffer.concat([records(Buffer.from(sparse)), map, rest]),
      });
    },
    runs: { 'verify records.tar': /exceed\s+4\s+MiB/, 'verify map.tar': /exceed\s+4\s+MiB/ },
  },
  'archives within each other': {
    write: file('b.gz', () => [1, 2, 3, 4, 5].reduce<Uint8Array>((bytes) => gzipSync(bytes), BACKUP)),
    runs: { 'verify b.gz': /more than 4 times/ },
  },
  'window of zstd': {
    write: file('b.zst', () => zstdFrame('0090')),
    runs: { 'verify b.zst': /UNCHECKED.*above\s+128\s+MiB/s },
  },
  'manifest of a bundle': {
    write: file('b.tar', () => {
      const manifest = Buffer.from(`{"madeWith": "etcdkit 0.3.0"${' '.repeat(4 << 20)}}`);
      return tarOf({ 'manifest.json': manifest, 'snapshot.db': BACKUP });
    }),
    runs: { 'verify b.tar': /longer\s+than\s+4194304\s+bytes/ },
  },
};

/** Further inputs that exceed the caps if the work is out of proportion to their size. */
const LARGE: Record<string, Case> = {
  'many deleted namespaces': {
    write: backup(() => {
      const keys = Array.from({ length: 30_000 }, (_, index) => `namespaces/n${index}`);
      return keys.flatMap((key): ObjectWrites => [
        [key, ['Namespace']],
        [key, null],
      ]);
    }),
    runs: { 'k8s deleted b.db': /To bring back the namespace n29999\b/ },
  },
  'a key that is deleted many times': {
    write: backup(() =>
      Array.from({ length: 120_000 }, (_, index) => ['configmaps/a/c', index % 2 ? null : ['ConfigMap']]),
    ),
    runs: { 'k8s deleted b.db': /60,000 objects deleted/ },
  },
  'a YAML map with many keys': {
    write: versions('x', (version) => `a: ${version}\n${repeated(50_000, (index) => `k${index}: v\n`)}`),
    runs: { [DIFF]: /~ a: 1 → 2/ },
  },
  'many short texts': {
    write: versions('x', (version) => `[${repeated(450, () => `"${`${version}\\n`.repeat(1000)}"`, ',')}]`),
    runs: { [DIFF]: /~ \[449\]: / },
  },
  'lists within each other': {
    write: versions(
      'x',
      (version) => `${'[0,'.repeat(990)}${digits(0, 600_000)},${version}${']'.repeat(990)}`,
    ),
    runs: { [DIFF]: /: 1 → 2/ },
  },
  'a long list of named items with a manager': {
    write: versions(WIDGET_KEY, (version) => {
      const items = repeated(
        40_000,
        (index) => `{"name":"${index}","v":${index < 39_999 ? 0 : version}}`,
        ',',
      );
      const owned = repeated(40_000, (index) => `"k:{\\"name\\":\\"${index}\\"}":{"f:v":{}}`, ',');
      const managedFields = `[{"manager":"helm","fieldsV1":{"f:spec":{${owned}}}}]`;
      return widgetJson(`[${items}]`).replace('"name":"w"', `"name":"w","managedFields":${managedFields}`);
    }),
    runs: { 'k8s diff b.db@2 b.db@3 -n a --revert -o out': /by helm.*"path":"\/spec\/39999\/v"/s },
  },
  'a long list beside an irregular key': {
    write: versions(WIDGET_KEY, (version) => widgetJson(`{"%":1,"a":${digits(version, 700_000)}}`)),
    runs: { 'k8s extract b.db -o out': /- 2\n +- 2\n/ },
  },
  'many links to one folder': {
    write(directory) {
      for (let level = 0; level <= 20; level++) mkdirSync(join(directory, `f/${level}`), { recursive: true });
      for (let level = 0; level < 20; level++)
        for (const name of 'abc') symlinkSync(`../${level + 1}`, join(directory, `f/${level}/${name}`));
      writeFileSync(join(directory, 'f/20/b.db'), BACKUP);
    },
    runs: { 'verify --recursive f': /1 folder: 1 good/ },
  },
};

for (const [name, { write, runs, launcher, serve }] of Object.entries({ ...LIMITS, ...LARGE }))
  test(`stays within the caps: ${name}`, async (t) => {
    const directory = scratch(t);
    await write(directory, t);
    const flags = (await serve?.(t)) ?? '';
    for (const [line, expected] of Object.entries(runs)) {
      const output = await runCapped(directory, line + flags, launcher);
      assert.ok(expected.test(output), `${line}: ${output.slice(0, 600)}`);
    }
  });

test('has a case for each row of the table', () => {
  const page = readFileSync(join(projectRoot(), 'docs/reference/limits.md'), 'utf8');
  const [, ...rows] = Array.from(page.matchAll(/^\| (.+?) \|/gm), ([, name]) => name);
  assert.deepEqual(rows, Object.keys(LIMITS));
});
