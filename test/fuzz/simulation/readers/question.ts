/** Draws a question to a reader from the files of a moment, and writes those files. */
import { createHash } from 'node:crypto';
import { mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { formatBackupName, shortenDigest } from '../../../../src/backups/name.ts';
import { latin1 } from '../../../../src/base/bytes/order.ts';
import type { Random } from '../../../support/mutate.ts';
import { type Moment, START_MS } from '../cluster.ts';
import { addDamage, drawForm, withDamage, withHiddenDamage } from '../draw.ts';
import { damagedBytes, DIGEST_SIZE, type Input, PAGE_SIZE, writeInput } from '../files.ts';
import { LARGE_START } from '../requests.ts';
import { ancestorsOf, type TrueEntry } from '../state.ts';
import { isOfOneHistory } from './truth.ts';

/** A backup in the folder. */
export interface Stored {
  backup: Input;
  /** Whether it has a name of `backup`, with its time and its cluster. */
  isNamed: boolean;
  modifiedMs: number;
}

export interface Choices {
  reader: 'get' | 'ls' | 'hashkv' | 'history';
  /** A key, or with `isPrefix` the start of the keys. */
  key: string;
  isPrefix: boolean;
  /** At most one of the two is set. */
  revision?: number;
  timeMs?: number;
  /** Whether the folder is the operand, the value of `--backups`, or absent. */
  folderUse: 'operand' | 'backups' | 'none';
}

export interface Question extends Choices {
  /** The operand, or the newest backup if that is the folder. */
  subject: Input;
  folder: Stored[];
}

const READERS = ['get', 'get', 'ls', 'hashkv', 'history'] as const;
const DAY_MS = 86_400_000;
/** The time of a `cp`, which is after every history. */
const COPY_MS = START_MS + 60 * DAY_MS;
const FOLDER_SIZE_MAX = 5;

export function drawQuestion(random: Random, moment: Moment): Question {
  const { directories, archive } = moment;
  const backups = archive.filter(({ kind }) => kind === 'backup');
  const whole = random.pick(random.chance(0.75) || archive.length === 0 ? directories : archive);
  const damageRate = random.pick([0, 0, 0.7]);
  const damage = (input: Input): Input => (random.chance(damageRate) ? drawDamaged(random, input) : input);
  const { own = [], others = [] } = Object.groupBy(backups, ({ last }) =>
    isOfOneHistory(last, whole.last) ? 'own' : 'others',
  );
  const candidates = random.pick([own, own, backups, others.length > 0 ? others : own]);
  const stored = drawFolder(random, candidates).map((file) => ({ ...file, backup: damage(file.backup) }));
  const folderUse =
    stored.length === 0 ? 'none' : random.pick(['none', 'operand', 'backups', 'backups', 'backups'] as const);
  const folder = folderUse === 'none' ? [] : stored;
  const subject =
    folderUse === 'operand'
      ? newestIn(folder)
      : damage(whole.kind === 'directory' ? drawForm(random, whole) : whole);
  // hashkv takes no folder.
  const reader = random.pick(READERS.filter((name) => name !== 'hashkv' || folderUse !== 'operand'));
  const isPrefix = reader === 'ls' || random.chance(0.6);
  const keys = [...random.pick(ancestorsOf(subject.last)).state.keys.keys(), '/k/00'];
  const key = isPrefix ? random.pick(['/', '/', '/', '/k/1', '/registry/']) : random.pick(keys);
  const needsPoint = folderUse === 'backups' && reader !== 'history';
  const choices = { reader, key, isPrefix, folderUse, subject, folder };
  if (!needsPoint && random.chance(0.4)) return choices;
  const { state, timeMs } = drawEntry(random, subject, folder);
  if (reader === 'hashkv' || random.chance(0.55)) {
    const edge = random.pick([subject.last.state.revision, subject.last.state.compactRevision]);
    const revision = random.chance(0.1) ? Math.max(1, edge + random.below(3) - 1) : state.revision;
    return { ...choices, revision };
  }
  const lateMs = random.pick([subject.last.timeMs, moment.timeMs]) + random.pick([1000, 5000, 3 * DAY_MS]);
  return { ...choices, timeMs: random.chance(0.15) ? lateMs : timeMs + random.pick([0, 500, 500, 30_000]) };
}

function drawDamaged(random: Random, input: Input): Input {
  if (input.kind !== 'backup')
    return random.pick([withDamage, withDamage, withHiddenDamage, withZeroedValue])(random, input);
  const damaged = withDamage(random, input);
  if (random.chance(0.8)) return damaged;
  const file = damaged.files[0]!;
  const offset = file.bytes.length - 1 - random.below(DIGEST_SIZE - 1);
  return addDamage(damaged, file, { kind: 'cut', offset, bytes: new Uint8Array() });
}

/** Zeroes the page in the middle of a large ConfigMap, which leaves the tree valid. */
function withZeroedValue(random: Random, input: Input): Input {
  const file = input.files[0]!;
  const starts = [...latin1(file.bytes).matchAll(LARGE_START)];
  if (starts.length === 0) return withDamage(random, input);
  const { index, 0: start } = random.pick(starts);
  const offset = Math.ceil((index + start.length) / PAGE_SIZE) * PAGE_SIZE;
  return addDamage(input, file, { kind: 'zeroed', offset, bytes: new Uint8Array(PAGE_SIZE) });
}

/** Returns some of the backups, in the order in which they were taken. */
function drawFolder(random: Random, backups: readonly Input[]): Stored[] {
  const share = Math.min(random.pick([0.4, 1]), FOLDER_SIZE_MAX / backups.length);
  const namedShare = random.pick([0, 0, 0.5, 1]);
  const isCopied = random.chance(0.3);
  return backups
    .filter(() => random.chance(share))
    .sort((a, b) => a.taken!.timeMs - b.taken!.timeMs)
    .map((backup, i) => ({
      backup,
      isNamed: random.chance(namedShare),
      // The fraction orders the backups that two clusters have taken in the same second.
      modifiedMs: (isCopied ? COPY_MS : backup.taken!.timeMs) + i,
    }));
}

/** Returns the time that the file system shows for a backup: that in its name, or else that of its file. */
const shownTimeOf = ({ backup, isNamed, modifiedMs }: Stored, position: number): number =>
  isNamed ? backup.taken!.timeMs + position : modifiedMs;

function newestIn(folder: readonly Stored[]): Input {
  const times = folder.map(shownTimeOf);
  return folder[times.indexOf(Math.max(...times))]!.backup;
}

/** Returns the entry at which to read. Most are retained by one of the inputs, which tempts a reader to take it. */
function drawEntry(random: Random, subject: Input, folder: readonly Stored[]): TrueEntry {
  const { last } = folder.length > 0 && random.chance(0.7) ? random.pick(folder).backup : subject;
  const oldest = random.chance(0.7) ? last.state.compactRevision : 0;
  const entries = ancestorsOf(last).filter(({ state }) => state.revision >= oldest);
  const compacted = entries.filter(({ state }) => state.revision < subject.last.state.compactRevision);
  const needsBackup = folder.length > 0 && compacted.length > 0 && random.chance(0.7);
  return random.pick(needsBackup ? compacted : entries);
}

/** Writes the files of a question below `root`. Returns the operand, and the value of `--backups`. */
export function writeQuestion(root: string, { subject, folder, folderUse }: Question): [string, string?] {
  const folderPath = join(root, 'backups');
  mkdirSync(folderPath, { recursive: true });
  for (const [position, stored] of folder.entries()) writeStored(folderPath, stored, position);
  if (folderUse === 'operand') return [folderPath];
  const path = join(root, subject.kind === 'directory' ? 'data' : 'input.db');
  writeInput(path, subject);
  return folderUse === 'backups' ? [path, folderPath] : [path];
}

function writeStored(folderPath: string, stored: Stored, position: number): void {
  const { backup, isNamed, modifiedMs } = stored;
  const content = damagedBytes(backup.files[0]!)!;
  const bytes = isNamed ? gzipSync(content, { level: 1 }) : content;
  const name = isNamed ? nameOf(backup, bytes, shownTimeOf(stored, position)) : `night-${position}.db`;
  const path = join(folderPath, name);
  writeFileSync(path, bytes);
  utimesSync(path, new Date(modifiedMs), new Date(modifiedMs));
}

function nameOf({ taken, last: { state } }: Input, bytes: Buffer, timeMs: number): string {
  return formatBackupName({
    timeMs,
    clusterId: taken!.clusterId,
    source: 'prod',
    revision: state.revision,
    keyCount: state.keys.size,
    rules: '',
    seal: { sizeBytes: bytes.length, digest: shortenDigest(createHash('sha256').update(bytes).digest()) },
    extension: '.db.gz',
    mark: 'good',
  });
}
