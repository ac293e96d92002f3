/** The table `scale`: each listing and printing command on an input, and on one that is ten times as large in one respect. */
import { createHash } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { backupName, sealOf } from '../support/backup-names.ts';
import { buildDatabase, deletion, type Pair, put, sealed } from '../store/database-builder.ts';
import { measure, type Measurement, median } from './measure.ts';

const FACTOR = 10;
const DAY_MS = 86_400_000;

/** Writes by key. An undefined value deletes. */
type Writes = Array<readonly [key: string, value: string | undefined]>;

interface Dimension {
  name: string;
  /** The smaller size. */
  size: number;
  /** Writes the input at `path`. */
  write: (path: string, size: number) => void;
  /** Command lines, with `INPUT` for the path. */
  lines: readonly string[];
}

const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));

const filler = (seed: number, length: number): string =>
  createHash('shake256', { outputLength: length / 2 })
    .update(`${seed}`)
    .digest('hex');

function object(kind: string, namespace: string | undefined, name: string, text = 'v'): Writes[number] {
  const key = ['/registry', `${kind.toLowerCase()}s`, namespace ?? [], name].flat().join('/');
  const metadata = { name, namespace, uid: name };
  return [key, JSON.stringify({ apiVersion: 'v1', kind, metadata, data: { text } })];
}

const deleting = (writes: Writes): Writes => [...writes, ...writes.map(([key]) => [key, undefined] as const)];

function toBackup(writes: Writes): Uint8Array {
  const live = new Map<string, { createRevision: number; version: number }>();
  const records = [object('Namespace', undefined, 'default'), ...writes].map(([key, value], at): Pair => {
    const { createRevision, version } = live.get(key) ?? { createRevision: at + 2, version: 0 };
    live.delete(key);
    if (value === undefined) return deletion(at + 2, key);
    live.set(key, { createRevision, version: version + 1 });
    return put(at + 2, key, { value, ...live.get(key) });
  });
  return sealed(buildDatabase({ records }));
}

const backupOf =
  (make: (size: number) => Writes) =>
  (path: string, size: number): void =>
    writeFileSync(path, toBackup(make(size)));

function writeFolder(path: string, count: number): void {
  const bytes = gzipSync(toBackup([]));
  mkdirSync(path);
  for (let day = 0; day < count; day++) {
    const name = backupName({ rules: 'd7', seal: sealOf(bytes), timeMs: day * DAY_MS });
    writeFileSync(join(path, name), bytes);
  }
}

const ON_KEYS = [
  'verify INPUT',
  'kv get INPUT / --prefix',
  'kv ls INPUT --depth 0',
  'kv events INPUT',
  'kv history INPUT / --prefix --diff',
  'du INPUT --depth 0',
  'diff INPUT@2 INPUT --values',
  'db pages INPUT',
  'db iterate-bucket INPUT key --decode',
  'report INPUT -o OUTPUT.html',
];
const ON_OBJECTS = [
  'k8s get INPUT configmaps -A',
  'k8s extract INPUT -A -o OUTPUT',
  'k8s diff INPUT@2 INPUT',
];
const ON_DELETIONS = ['k8s deleted INPUT', 'k8s deleted INPUT --verbose'];

const DIMENSIONS: readonly Dimension[] = [
  {
    name: 'keys',
    size: 5000,
    write: backupOf((count) => times(count, (at) => object('ConfigMap', 'default', `c${at}`))),
    lines: [...ON_KEYS, ...ON_OBJECTS],
  },
  {
    name: 'deletions',
    size: 5000,
    write: backupOf((count) => deleting(times(count, (at) => object('ConfigMap', 'default', `c${at}`)))),
    lines: [...ON_DELETIONS, 'kv events INPUT', 'k8s extract INPUT -A --rev REVISION --deleted -o OUTPUT'],
  },
  {
    name: 'deletions of one key',
    size: 3000,
    write: backupOf((count) => times(count, () => deleting([object('ConfigMap', 'default', 'c')])).flat()),
    lines: [...ON_DELETIONS, 'kv history INPUT / --prefix --diff'],
  },
  {
    name: 'namespaces',
    size: 2000,
    write: backupOf((count) => [
      ...times(count, (at) => [
        object('Namespace', undefined, `n${at}`),
        object('ConfigMap', `n${at}`, 'c'),
      ]).flat(),
      ...deleting(times(count, (at) => object('Namespace', undefined, `gone${at}`))),
    ]),
    lines: [
      ...ON_OBJECTS,
      ...ON_DELETIONS,
      'du INPUT --by namespace',
      'diff INPUT@2 INPUT --by namespace',
      'report INPUT -o OUTPUT.html',
    ],
  },
  {
    name: 'backups',
    size: 200,
    write: writeFolder,
    lines: ['backup ls INPUT --keep-daily 7', 'verify INPUT --summary', 'kv ls INPUT'],
  },
  {
    name: 'bytes in each of 100 keys',
    size: 100_000,
    write: backupOf((length) => times(100, (at) => [`/k/${filler(at, length)}`, 'v'])),
    lines: ON_KEYS,
  },
  {
    name: 'bytes in each of 100 values',
    size: 100_000,
    write: backupOf((length) =>
      times(100, (at) => object('ConfigMap', 'default', `c${at % 50}`, filler(at, length))),
    ),
    lines: [...ON_KEYS, ...ON_OBJECTS],
  },
];

interface ScaleOptions {
  /** Checkout of the build to measure. */
  root: string;
  /** An empty directory. */
  scratch: string;
  only: string;
  runs: number;
}

function measureLine(line: string, size: number, { root, scratch, runs }: ScaleOptions): Measurement {
  const out = join(scratch, 'out');
  const places = {
    INPUT: join(scratch, `input-${size}`),
    OUTPUT: join(out, 'result'),
    REVISION: `${size + 2}`,
  };
  const words = line
    .split(' ')
    .map((word) => word.replace(/^[A-Z]+/, (name) => places[name as keyof typeof places]));
  const results = times(runs, () =>
    measure({
      label: line,
      file: process.execPath,
      args: [join(root, 'bin', 'etcdkit.js'), ...words],
      exitCode: /^(?:k8s )?diff /.test(line) ? 1 : 0,
      prepare() {
        rmSync(out, { recursive: true, force: true });
        mkdirSync(out);
      },
    }),
  );
  const middle = median(results.map(({ cpuSeconds }) => cpuSeconds));
  return results.find(({ cpuSeconds }) => cpuSeconds >= middle)!;
}

/** Yields the lines of the table. The seconds are those of the CPU, and include the start of the program. */
export function* scaleTable(options: ScaleOptions): Generator<string> {
  yield '| grows | command | text, s | ratio | JSON, s | ratio | peak, MB |\n|---|---|--:|--:|--:|--:|--:|';
  for (const { name, size, write, lines } of DIMENSIONS) {
    const chosen = lines.filter((line) => `${name} ${line}`.includes(options.only));
    const sizes = chosen.length > 0 ? [size, size * FACTOR] : [];
    for (const one of sizes) write(join(options.scratch, `input-${one}`), one);
    for (const line of chosen) {
      const pairs = [line, `${line} --json`].map((form) =>
        sizes.map((one) => measureLine(form, one, options)),
      );
      const cells = pairs.flatMap(([small, large]) => [
        large!.cpuSeconds.toFixed(2),
        (large!.cpuSeconds / small!.cpuSeconds).toFixed(1),
      ]);
      const peakBytes = Math.max(...pairs.flat().map((one) => one.peakBytes ?? Number.NaN));
      yield `| ${[`${sizes.join(' to ')} ${name}`, line, ...cells, (peakBytes / 1e6).toFixed(0)].join(' | ')} |`;
    }
    for (const one of sizes) rmSync(join(options.scratch, `input-${one}`), { recursive: true });
  }
}
