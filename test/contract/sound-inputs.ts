/** Undamaged inputs of each kind and version. Their folder has a name that would clear a terminal. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { MemorySource } from '../../src/base/fs/source.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import { BulkWriter } from '../../src/format/bolt/bulk.ts';
import { BoltFile } from '../../src/format/bolt/file.ts';
import { listSegments } from '../../src/format/wal/reader.ts';
import { copyBolt } from '../../src/store/rewrite.ts';
import { backupName } from '../support/backup-names.ts';
import { fixture, VERSIONS } from '../support/fixtures.ts';
import type { Target } from '../support/inspect-commands.ts';
import { kubernetesDatabase } from '../support/kubernetes.ts';
import { writeFiles } from '../support/layouts.ts';
import { levelOf } from '../support/level-rows.ts';
import { writeDatabase } from '../support/level-spec.ts';
import { copyFixture } from '../support/member-copy.ts';

export const HOSTILE_FOLDER = 'a\u001b[2Jb';
/** The name of a file that belongs to no member and is no backup. It forges a verdict. */
const STRAY = 'stray\u001b[2J\nGOOD';
/** The names of an input and its twins. They have equal length, because that affects the widths of tables. */
export const [PLAIN, PACKED, LEVEL] = ['state-1', 'state-2', 'state-3'] as const;
const DATABASE = 'member/snap/db';

export interface SoundInput {
  path: string;
  targets: readonly Target[];
  /** The same content as an archive or a LevelDB. */
  twins: readonly string[];
  /** Restricts the twins to the commands with this first word. */
  noun?: string;
}

export interface SoundInputs {
  all: readonly SoundInput[];
  /** For each kind, the input that is printed in every format. */
  printed: Readonly<Record<Target | 'backups', string>>;
}

function placeFile(folder: string, file: string, targets: readonly Target[]): SoundInput {
  const path = join(folder, basename(file), PLAIN);
  mkdirSync(dirname(path));
  copyFileSync(file, path);
  return { path, targets, twins: [] };
}

function withGzipTwin(input: SoundInput): SoundInput {
  const packed = join(dirname(input.path), PACKED);
  writeFileSync(packed, gzipSync(readFileSync(input.path)));
  return { ...input, twins: [packed] };
}

/** Adds an archive and a LevelDB of a member. Its database gets the compact layout of the bbolt copy of a LevelDB. */
async function withMemberTwins(input: SoundInput): Promise<SoundInput> {
  const place = dirname(input.path);
  const [packed, level] = [join(place, PACKED), join(place, LEVEL)];
  const database = join(input.path, DATABASE);
  const source = new MemorySource(readFileSync(database));
  const bytes = Buffer.alloc(source.size);
  const writer = new BulkWriter({ write: (part: Uint8Array, at: number) => bytes.set(part, at) });
  await copyBolt(new BoltFile(source), writer, { pacer: new Pacer() });
  writeFileSync(database, bytes.subarray(0, writer.finish().sizeBytes));

  execFileSync('tar', ['-czf', packed, '-C', place, PLAIN]);
  cpSync(input.path, level, { recursive: true });
  rmSync(join(level, DATABASE));
  writeDatabase(join(level, DATABASE), levelOf(database));
  return { ...input, twins: [packed, level] };
}

function placeMember(folder: string, version: (typeof VERSIONS)[number]): SoundInput {
  return { path: copyFixture(folder, version, PLAIN), targets: ['state', 'database', 'log'], twins: [] };
}

function placeVersion(root: string, version: (typeof VERSIONS)[number]) {
  const folder = join(root, version);
  const member = placeMember(folder, version);
  const segment = listSegments(join(member.path, 'member', 'wal')).segments[0]!.path;
  const snap = fixture(`datadir/snap-${version}-0000000000000002-0000000000000015.snap`);
  return {
    member,
    backup: placeFile(folder, fixture(`snap/snap-${version}.db`), ['state', 'database']),
    segment: placeFile(folder, segment, ['segment']),
    snap: placeFile(folder, snap, ['snap']),
  };
}

export async function writeSoundInputs(root: string): Promise<SoundInputs> {
  const folder = join(root, HOSTILE_FOLDER);
  const others = VERSIONS.filter((version) => version !== '3.6').map((version) =>
    placeVersion(folder, version),
  );
  const { member, backup, segment, snap } = placeVersion(folder, '3.6');
  const kubernetes = placeFile(folder, kubernetesDatabase('k8s-small-after'), ['state', 'database']);
  const all = [
    ...others.flatMap((inputs) => Object.values(inputs)),
    member,
    await withMemberTwins(placeMember(join(folder, 'compact'), '3.6')),
    ...[backup, segment, snap].map(withGzipTwin),
    { ...withGzipTwin(kubernetes), noun: 'k8s' },
    placeFile(folder, fixture('bbolt/nested.db'), ['database']),
  ];
  writeFileSync(join(member.path, 'member', 'wal', STRAY), '');
  const backups = writeFiles(join(folder, 'backups'), {
    [backupName()]: Buffer.alloc(600),
    [STRAY]: Buffer.alloc(0),
  });
  const [state, log] = [kubernetes.path, member.path];
  return { all, printed: { state, database: state, log, segment: segment.path, snap: snap.path, backups } };
}
