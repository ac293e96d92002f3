import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { type Finding, ToolError } from '../../../src/errors.ts';
import type { LevelByteLine } from '../../../src/format/level/check.ts';
import { LevelDirectory } from '../../../src/format/level/directory.ts';
import { batchOf, tableOf, writeDatabase } from '../../support/level-spec.ts';
import { copyOf, filesOf, openWriter } from '../../support/level-writer.ts';
import { NEEDS_LEVELDB } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';

interface Outcome {
  /** Rows returned by a lenient reader. */
  rows: string[];
  /** Findings of `check`. */
  findings: Finding[];
  lines: LevelByteLine[];
}

const isDamage = ({ severity }: Finding): boolean => severity !== 'note';

function rowsOf(directory: LevelDirectory): string[] {
  return Array.from(
    directory.entries(),
    ({ key, value }) => `${Buffer.from(key).toString()}=${Buffer.from(value).toString('latin1')}`,
  );
}

/** Returns the error code of a strict reader, or undefined if it reads everything. */
function refusalOf(path: string): string | undefined {
  try {
    const strict = LevelDirectory.open(path);
    try {
      rowsOf(strict);
    } finally {
      strict.close();
    }
    return undefined;
  } catch (error) {
    assert.ok(error instanceof ToolError, String(error));
    return error.code;
  }
}

async function examine(path: string): Promise<Outcome> {
  const outcome: Outcome = { rows: [], findings: [], lines: [] };
  try {
    const directory = LevelDirectory.open(path, { report: () => {} });
    outcome.rows = rowsOf(directory);
    outcome.lines = await directory.check((finding) => outcome.findings.push(finding), new Pacer());
    directory.close();
  } catch (error) {
    assert.ok(error instanceof ToolError, String(error));
    const { code, message } = error;
    outcome.findings.push({ code, message, severity: 'fatal', where: {} });
  }
  return outcome;
}

/** Rows in a table and in the log, including deletions and replaced values. */
const TABLE = tableOf([
  { key: 'a', sequence: 1, value: 'one' },
  { key: 'b', sequence: 2, value: 'two' },
  { key: 'c', sequence: 3, value: 'three' },
]);
const BATCHES = [
  [{ key: 'b', sequence: 4 }],
  [
    { key: 'c', sequence: 5, value: 'new' },
    { key: 'd', sequence: 6, value: 'four' },
  ],
  [{ key: 'a', sequence: 7 }],
];
/** The rows after each batch. */
const STATES = ['a=one b=two c=three', 'a=one c=three', 'a=one c=new d=four', 'c=new d=four'].map((rows) =>
  rows.split(' '),
);

function writeSmall(path: string): void {
  writeDatabase(path, { tables: [TABLE], sequence: 3, batches: BATCHES.map((rows) => batchOf(rows)) });
}

/** Examines the database with each variant that `twins` makes of each of its files. */
async function withTwins(
  path: string,
  twins: (bytes: Buffer) => Iterable<Buffer>,
  judge: (outcome: Outcome, what: string, name: string, path: string) => void,
): Promise<void> {
  for (const [name, bytes] of filesOf(path)) {
    if (name.startsWith('LO')) continue;
    let index = 0;
    for (const twin of twins(bytes)) {
      writeFileSync(join(path, name), twin);
      const outcome = await examine(path);
      judge(
        outcome,
        `twin ${index++} of ${name}: ${outcome.rows.join(' ')} ${JSON.stringify(outcome.findings)}`,
        name,
        path,
      );
    }
    writeFileSync(join(path, name), bytes);
  }
}

function* flips(bytes: Buffer, step = 1): Generator<Buffer> {
  for (let at = 0; at < bytes.length; at += step) {
    const twin = Buffer.from(bytes);
    twin[at]! ^= 1 << ((at * 5) % 8);
    yield twin;
  }
}

/** Asserts that a flip that changes the rows is reported as damage, also by a strict reader. */
function judgeFlip(good: Outcome): (outcome: Outcome, what: string, name: string, path: string) => void {
  return ({ rows, findings }, what, name, path) => {
    if (rows.join() === good.rows.join()) return;
    assert.ok(/^\d+\./.test(name), `no row depends on ${what}`);
    assert.ok(findings.some(isDamage), what);
    assert.notEqual(refusalOf(path), undefined, `a strict reader took ${what}`);
  };
}

test('an intact database has no findings, and every byte is accounted for', async (t) => {
  const path = join(scratch(t), 'db');
  writeSmall(path);
  writeFileSync(join(path, 'LOG'), 'for people');
  const { rows, findings, lines } = await examine(path);
  assert.deepEqual([rows, findings, refusalOf(path)], [STATES.at(-1), [], undefined]);
  const sizes = [...filesOf(path).values()].reduce((sum, { length }) => sum + length, 0);
  assert.equal(
    lines.reduce((sum, line) => sum + line.bytes, 0),
    sizes,
  );
  assert.deepEqual(
    lines.filter(({ status }) => status === 'skipped'),
    [{ what: 'other files', bytes: 10, status: 'skipped' }],
  );
});

test('every flipped byte is detected or harmless', async (t) => {
  const path = join(scratch(t), 'db');
  writeSmall(path);
  await withTwins(path, flips, judgeFlip(await examine(path)));
});

test('reports a truncated file as damage, except at the end of the log', async (t) => {
  const path = join(scratch(t), 'db');
  writeSmall(path);
  const states = STATES.map((rows) => rows.join(' '));
  function* cuts(bytes: Buffer): Generator<Buffer> {
    for (let size = 0; size < bytes.length; size++) yield bytes.subarray(0, size);
  }
  await withTwins(path, cuts, ({ rows, findings }, what, name) => {
    const isLog = name.endsWith('.log');
    assert.equal(findings.some(isDamage), !isLog, what);
    assert.equal(refusalOf(path) === undefined, isLog, what);
    if (/^[A-Z]/.test(name)) assert.deepEqual(rows, STATES.at(-1), what);
    if (isLog) assert.ok(states.slice(0, -1).includes(rows.join(' ')), what);
  });
});

test('a flipped byte in files written by LevelDB is detected or harmless', NEEDS_LEVELDB, async (t) => {
  const path = join(scratch(t), 'db');
  const writer = await openWriter(path, { compression: true });
  const put = async (from: number, to: number): Promise<void> => {
    for (let i = from; i < to; i++)
      await writer.put(Buffer.from(`key${i}`), Buffer.from(`${i} `.repeat(i * 3)));
  };
  await put(0, 12);
  await writer.close();
  await writer.open();
  await put(9, 20);
  await writer.del(Buffer.from('key3'));
  const killed = copyOf(path, 'killed');
  await writer.close();
  const good = await examine(killed);
  assert.deepEqual([good.rows.length, good.findings], [19, []]);
  await withTwins(killed, (bytes) => flips(bytes, 11), judgeFlip(good));
});

test('reports missing rows and missing logs as damage', async (t) => {
  const path = join(scratch(t), 'db');
  const write = (batches: Buffer[], sequence: number): Promise<Outcome> => {
    writeDatabase(path, { tables: [TABLE], sequence, batches });
    return examine(path);
  };
  const codesOf = ({ findings }: Outcome): string[] => findings.map(({ code }) => code);
  const [first, second, third] = BATCHES.map((rows) => batchOf(rows)) as [Buffer, Buffer, Buffer];
  assert.deepEqual(codesOf(await write([first, third], 3)), ['level.log.sequence']);
  assert.deepEqual(codesOf(await write([second], 3)), ['level.log.sequence']);
  // The manifest refers to rows beyond the end of the log.
  assert.deepEqual(codesOf(await write([first], 6)), ['level.log.sequence']);
  assert.deepEqual(codesOf(await write([batchOf(BATCHES[0]!, 2)], 3)), ['level.log.batch']);
  rmSync(join(path, '000009.log'));
  assert.deepEqual(codesOf(await examine(path)), ['level.file.missing']);
});

test('reads all tables and logs if the manifest is missing', async (t) => {
  const path = join(scratch(t), 'db');
  const newer = tableOf([{ key: 'b', sequence: 9, value: 'newer' }], { number: 6, level: 0 });
  const apart = tableOf([{ key: 'x', sequence: 8, value: 'apart' }], { number: 7, level: 2 });
  writeDatabase(path, {
    tables: [TABLE, newer, apart],
    sequence: 9,
    batches: [batchOf([{ key: 'c', sequence: 10 }])],
  });
  for (const name of ['MANIFEST-000002', 'CURRENT']) {
    rmSync(join(path, name));
    const { rows, findings } = await examine(path);
    assert.deepEqual(rows, ['a=one', 'b=newer', 'x=apart']);
    assert.deepEqual(findings.map(({ code }) => code).sort(), [
      name === 'CURRENT' ? 'level.current' : 'level.file.missing',
      'level.manifest',
    ]);
  }
});

test('reports overlapping tables and an unknown comparator', async (t) => {
  const path = join(scratch(t), 'db');
  const other = tableOf([{ key: 'b', sequence: 9, value: 'x' }], { number: 6 });
  writeDatabase(path, { tables: [TABLE, other], sequence: 9, batches: [] });
  const { findings } = await examine(path);
  assert.deepEqual(
    findings.map(({ code }) => code),
    ['level.table.overlap'],
  );
  writeDatabase(path, { tables: [], sequence: 9, batches: [], comparator: 'other' });
  assert.equal(refusalOf(path), 'level.comparator');
});
