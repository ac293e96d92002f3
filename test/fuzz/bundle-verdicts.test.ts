/**
 * Seeded damage to bundles, in the gzip stream and in the tar. Each must be detected, or an independent reader must
 * return unchanged parts. Damaged directories must get the same findings in an archive as on disk. `ETCDKIT_SEED`
 * repeats a run.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { render } from '../../src/base/text/render.ts';
import type { Layer, VerifyReport } from '../../src/check/report.ts';
import { verify } from '../../src/check/verify.ts';
import { plainContext } from '../../src/context.ts';
import { decodeManifest, encodeManifest, MANIFEST_NAME } from '../../src/input/manifest.ts';
import { createBundle } from '../../src/commands/bundle/bundle.ts';
import { verifySnapshot } from '../../src/check/verify-input.ts';
import { unpackSparsely } from '../check/directories.ts';
import { SOUND_INPUTS } from '../check/sound-inputs.ts';
import { partsOf, entriesOf, type Entry, saying, tarGz, untarGz } from '../support/bundles.ts';
import { fixture, VERSIONS } from '../support/fixtures.ts';
import {
  cut,
  damage,
  describeEdit,
  flipBit,
  type Random,
  randomFor,
  swapUnits,
  zeroUnit,
} from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { rounds, SEED } from '../support/tier.ts';
import { directoryBases } from './directories.ts';
import { Histogram } from './histogram.ts';

const ROUNDS = rounds(300);
const DIRECTORY_ROUNDS = rounds(40);
const SECTOR_SIZE = 512;
const LAYERS: ReadonlyArray<readonly Layer[] | undefined> = [undefined, ['SHA-256', 'pages', 'WAL']];
const isGood = ({ verdict }: VerifyReport): boolean => verdict === 'GOOD' || verdict === 'GOOD with notes';
const context = plainContext();

interface Bundle {
  name: string;
  bytes: Buffer;
  entries: Entry[];
}

async function makeBundles(folder: string): Promise<Bundle[]> {
  const directories = directoryBases(folder).filter(({ name }) => !name.includes('preallocated'));
  const inputs = [
    ...directories.map(({ name, path }) => ({ name, path })),
    ...VERSIONS.map((version) => ({ name: `snap ${version}`, path: fixture(`snap/snap-${version}.db`) })),
  ];
  const bundles: Bundle[] = [];
  for (const { name, path } of inputs) {
    const file = join(folder, `${bundles.length}.tar.gz`);
    await createBundle({ paths: [path], to: { file }, container: 'tar.gz', madeWith: 'a test' }, context);
    const bytes = readFileSync(file);
    const report = await verifySnapshot(file, {}, context);
    assert.ok(isGood(report), `${name}: ${JSON.stringify(report.findings)}`);
    const entries = await untarGz(bytes);
    assert.equal(partsOf(entries).length, entries.length - 1);
    const plain = await verify(unpackedTo(`${file}.unpacked`, entries));
    const { starts, facts, layers } = plain;
    const { starts: packedStarts, facts: packedFacts, layers: packedLayers } = report;
    assert.deepEqual([packedStarts, packedFacts, packedLayers], [starts, facts, layers], name);
    bundles.push({ name, bytes, entries });
  }
  return bundles;
}

/** Writes the entries to `folder` and returns the path to verify: the backup if there is one, else the directory. */
function unpackedTo(folder: string, entries: readonly Entry[]): string {
  for (const { name, bytes } of entries) {
    const path = join(folder, name);
    mkdirSync(dirname(path), { recursive: true });
    if (name !== MANIFEST_NAME) writeFileSync(path, bytes);
  }
  const backup = join(folder, 'snapshot.db');
  return existsSync(backup) ? backup : folder;
}

interface Damaged {
  what: string;
  bytes: Uint8Array;
}

const EDITS: Readonly<Record<string, (random: Random, bundle: Bundle) => Damaged | Promise<Damaged>>> = {
  'flipped bit': (random, { bytes }) => {
    const edit = flipBit(random, bytes, { start: 0, end: bytes.length });
    return { what: describeEdit(edit), bytes: damage(bytes, edit) };
  },
  truncated: (random, { bytes }) => {
    const edit = cut(random, { start: 0, end: bytes.length });
    return { what: describeEdit(edit), bytes: damage(bytes, edit) };
  },
  sectors: (random, { bytes }) => {
    const edit = random.chance(0.5)
      ? zeroUnit(random, bytes.length, SECTOR_SIZE)
      : swapUnits(random, bytes, SECTOR_SIZE);
    return { what: edit.what, bytes: damage(bytes, edit) };
  },
  'entries in another order': async (random, { entries }) => {
    const [a, b] = [random.below(entries.length), random.below(entries.length)];
    const swapped = entries.with(a, entries[b]!).with(b, entries[a]!);
    return { what: `${a} and ${b}`, bytes: await tarGz(swapped) };
  },
  'contents swapped': async (random, { entries }) => {
    const [a, b] = [random.below(entries.length), random.below(entries.length)];
    const of = (entry: number, content: number): Entry => ({
      name: entries[entry]!.name,
      bytes: entries[content]!.bytes,
    });
    return { what: `${a} and ${b}`, bytes: await tarGz(entries.with(a, of(a, b)).with(b, of(b, a))) };
  },
  'entry lost': async (random, { entries }) => {
    const lost = random.below(entries.length);
    return { what: entries[lost]!.name, bytes: await tarGz(entries.toSpliced(lost, 1)) };
  },
  'bit in a part': async (random, { entries }) => {
    const at = random.below(entries.length);
    const { name, bytes } = entries[at]!;
    const edit = flipBit(random, bytes, { start: 0, end: bytes.length });
    const changed = { name, bytes: damage(bytes, edit) };
    return { what: `${name}: ${describeEdit(edit)}`, bytes: await tarGz(entries.with(at, changed)) };
  },
  // The manifest's digest is valid, so only the parts can contradict it.
  'manifest written anew': async (random, { entries }) => {
    const manifest = decodeManifest(entries[0]!.bytes);
    const part = random.below(manifest.parts.length);
    const changes = [
      (): void => void (manifest.revision = (manifest.revision ?? 0) + 1),
      (): void => void (manifest.consistentIndex = (manifest.consistentIndex ?? 0) + 1),
      (): void => void manifest.parts.splice(part, 1),
      (): void => void (manifest.parts[part]!.sizeBytes += 1),
      (): void => void (manifest.parts[part]!.sha256 = '0'.repeat(64)),
    ];
    const change = random.below(changes.length);
    changes[change]!();
    const first = { name: MANIFEST_NAME, bytes: encodeManifest(manifest) };
    return { what: `change ${change} of part ${part}`, bytes: await tarGz(entries.with(0, first)) };
  },
};

test(`detects all harmful damage in ${ROUNDS} bundles`, async (t) => {
  const folder = scratch(t);
  const bundles = await makeBundles(folder);
  const kinds = Object.keys(EDITS);
  const histogram = new Histogram();
  const path = join(folder, 'damaged.tar.gz');
  for (let round = 0; round < ROUNDS; round++) {
    const random = randomFor(SEED, round);
    const bundle = random.pick(bundles);
    const kind = kinds[round % kinds.length]!;
    const { what, bytes } = await EDITS[kind]!(random, bundle);
    const layers = random.pick(LAYERS);
    const at = `ETCDKIT_SEED=${SEED}, round ${round}, ${layers?.join() ?? 'all'}, ${bundle.name}, ${kind}: ${what}`;
    writeFileSync(path, bytes);
    const report = await verifySnapshot(path, { layers }, context);
    histogram.add(kind, isGood(report) ? 'excused' : 'found');
    if (!isGood(report)) continue;
    assert.deepEqual(partsOf(await untarGz(bytes)), partsOf(bundle.entries), at);
  }
  for (const line of histogram.lines()) t.diagnostic(line);
});

test(`reports the same for ${DIRECTORY_ROUNDS} damaged directories as for their archives`, async (t) => {
  const folder = scratch(t);
  const bases = directoryBases(folder).filter(({ name }) => !name.includes('preallocated'));
  const archive = join(folder, 'packed.tar.gz');
  for (let round = 0; round < DIRECTORY_ROUNDS; round++) {
    const random = randomFor(SEED, round, 1);
    const { path, files, name } = random.pick(bases);
    const file = random.pick(files);
    const original = readFileSync(file);
    const whole = { start: 0, end: original.length };
    const edit = random.chance(0.8) ? flipBit(random, original, whole) : cut(random, whole);
    const layers = random.pick(LAYERS);
    writeFileSync(file, damage(original, edit));
    try {
      writeFileSync(archive, await tarGz(entriesOf(path)));
      const [packed, plain] = [
        await verifySnapshot(archive, { layers }, context),
        await verify(path, { layers }),
      ];
      const what = `ETCDKIT_SEED=${SEED}, round ${round}, ${name}, ${file}: ${describeEdit(edit)}`;
      const roots = [archive, path];
      assert.deepEqual(saying(render(packed, context), roots), saying(plain, roots), what);
    } finally {
      writeFileSync(file, original);
    }
  }
});

test('reports the same for a directory without meta pages as for its archive', async (t) => {
  const folder = scratch(t);
  const { path } = directoryBases(folder)[0]!;
  const archive = join(folder, 'packed.tar.gz');
  truncateSync(join(path, 'member', 'snap', 'db'), 17);
  writeFileSync(archive, await tarGz(entriesOf(path)));
  const [packed, plain] = [await verifySnapshot(archive, {}, context), await verify(path)];
  const roots = [archive, path];
  assert.equal(plain.verdict, 'DAMAGED');
  assert.deepEqual(saying(render(packed, context), roots), saying(plain, roots));
});

test('accepts every undamaged fixture, as stored and as a bundle', async (t) => {
  const folder = scratch(t);
  for (const [i, { path, notes }] of SOUND_INPUTS.entries()) {
    const given = fixture(path);
    const bundled = join(folder, `${i}.tar.gz`);
    const to = { file: bundled };
    const plain = path.endsWith('.gz') ? unpackSparsely(path) : given;
    await createBundle({ paths: [plain], to, container: 'tar.gz', madeWith: 'a test' }, context);
    for (const archive of [given, bundled]) {
      const layers = LAYERS[i % LAYERS.length];
      const report = await verifySnapshot(archive, { layers }, context);
      assert.ok(isGood(report), `${path}: ${JSON.stringify(report.findings)}`);
      const said = report.findings.map(({ layer, code }) => `${layer} ${code}`);
      if (!layers) assert.deepEqual(said, notes, path);
    }
  }
});
