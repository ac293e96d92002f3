/**
 * Opens the inputs of a recovery, and sorts their files into databases and WALs. Damage is never an error here.
 *
 * Copies are dropped. The backups with which `edit` or a partial recovery has started another history are set aside.
 */
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Source } from '../../../base/fs/source.ts';
import { ascending } from '../../../base/bytes/order.ts';
import { plural } from '../../../base/text/humanize.ts';
import type { Pacer } from '../../../base/work/pacer.ts';
import { countsAsDamage } from '../../../check/outcome.ts';
import { UsageError } from '../../../errors.ts';
import { formatId } from '../../../format/ids.ts';
import type { Segment } from '../../../format/wal/reader.ts';
import type { OpenedInput } from '../../../input/input.ts';
import { isNamedAsBackup } from '../../../backups/layouts.ts';
import { listMemberFiles } from '../../../input/member-files.ts';
import { assertStopped, runningMember } from '../../../datadir/assert-stopped.ts';
import { readMemberFingerprint } from '../../../datadir/fingerprint.ts';
import { memberAround } from '../../../datadir/locate.ts';
import { compareWals } from '../../evidence/shared-history.ts';
import { changedWhileRead } from '../../../store/database.ts';
import { isEdited, type Origin, startsHistory } from '../../../store/schema/origin.ts';
import type { InputFacts } from '../../evidence/facts.ts';
import { DifferentHistories } from '../pages/record-set.ts';
import { InputDatabase } from './database.ts';
import type { InputWal } from './merged-wal.ts';

export class RecoveryInputs {
  readonly databases: InputDatabase[] = [];
  readonly wals: InputWal[] = [];
  /** The derived backups that were set aside, because the other inputs are of the history that they left. */
  readonly derived: InputDatabase[] = [];
  /** Damage that was found, for the operator. */
  readonly warnings: string[] = [];
  /** The member directories and database files, each with its newest revision if that is certain. */
  readonly #ends: Array<{ name: string; revision: number | undefined }> = [];
  readonly #fingerprints: Array<{ name: string; isUnchanged: () => boolean }> = [];

  /** Reads every WAL, and the small buckets of every database. Throws `lock.held` if etcd is running on an input. */
  static async read(inputs: readonly OpenedInput[], facts: InputFacts): Promise<RecoveryInputs> {
    using _ = facts.pacer.step('opening the inputs');
    const recoveryInputs = new RecoveryInputs();
    const walDirs = inputs.flatMap((input) => (input.isFile ? [] : resolve(input.walFiles.walDir)));
    // Inputs of equal rank are sorted by name, so that the order of the arguments does not change the result.
    for (const input of inputs.toSorted((a, b) => ascending(a.name, b.name))) {
      const count = recoveryInputs.databases.length;
      await recoveryInputs.#add(input, walDirs, facts);
      for (const added of recoveryInputs.databases.slice(count))
        added.hasDamagedArchive = input.damage.some(countsAsDamage);
    }
    await recoveryInputs.#dropCopies(facts.pacer);
    assertOneCluster(recoveryInputs.wals);
    assertOneLog(recoveryInputs.wals);
    recoveryInputs.#setAsideDerived();
    return recoveryInputs;
  }

  /** Size of the databases and of the WAL records in bytes. */
  get sizeBytes(): number {
    const segments = this.wals.flatMap(({ wal }) => wal.reader.summaries);
    const sizes = [
      ...[...this.databases, ...this.derived].map(({ file }) => file.size),
      ...segments.map(({ readBytes }) => readBytes),
    ];
    return sizes.reduce((sum, size) => sum + size, 0);
  }

  /** Returns the members, and the files that may reach beyond `revision`. */
  namesBeyond(revision: number): string[] {
    return this.#ends.filter((end) => (end.revision ?? Infinity) > revision).map(({ name }) => name);
  }

  /** Throws `backup.changing` if a file has changed since it was opened. */
  assertUnchanged(): void {
    const changed = [...this.#fingerprints, ...this.databases, ...this.derived].find(
      (input) => !input.isUnchanged(),
    );
    if (changed) throw changedWhileRead({ source: changed });
  }

  /** Sets a derived backup aside if another input may be of the history that it left, which must not be added to it. */
  #setAsideDerived(): void {
    const derived = this.databases.filter(
      ({ origin, member }) => startsHistory(origin) && !member?.wal?.wal.isRestored,
    );
    const databases = this.databases.filter((database) => !derived.includes(database));
    const unrelated = derived.filter(({ origin }) => !hasOldHistory(origin!, { databases, wals: this.wals }));
    // An edit is the operator's decision, and outranks any recovery. Otherwise the furthest recovery is used.
    const edits = unrelated.filter(({ origin }) => isEdited(origin));
    const exactEdits = edits.filter(({ origin }) => !origin!.isLossy);
    const furthest = (edits.length > 0 ? edits : unrelated).toSorted(byOrigin).slice(0, 1);
    // A recovery of an edited backup repeats its changes, and adds its own.
    const isRecovered = ({ origin }: InputDatabase): boolean =>
      exactEdits.some(
        (other) =>
          isProperPrefix(other.origin!.changes, origin!.changes) && other.origin!.revision > origin!.revision,
      );
    const used = exactEdits.length > 0 ? exactEdits.filter((edit) => !isRecovered(edit)) : furthest;
    for (const database of derived.filter((backup) => !used.includes(backup)))
      this.derived.push(...this.databases.splice(this.databases.indexOf(database), 1));
    const [first, ...others] = used;
    const other = others.find(({ origin }) => !isDeepStrictEqual(origin, first!.origin));
    if (other) throw new DifferentHistories(first!.name, other.name);
  }

  /** A copy of a file is no evidence for it. The copy that has a WAL is kept. */
  async #dropCopies(pacer: Pacer): Promise<void> {
    const kept: InputDatabase[] = [];
    for (const database of this.databases.toSorted(
      (a, b) => Number(!a.member?.wal) - Number(!b.member?.wal),
    )) {
      let isCopy = false;
      for (const other of kept) isCopy ||= await hasSameBytes(other.lenient, database.lenient, pacer);
      if (isCopy) this.databases.splice(this.databases.indexOf(database), 1);
      else kept.push(database);
    }
  }

  async #add(input: OpenedInput, walDirs: readonly string[], facts: InputFacts): Promise<void> {
    const { path, name } = input;
    const { databases, segments, walDir, snapDir } = listMemberFiles(input);
    if (input.isFile && databases.length > 0) {
      assertStopped(path);
      const memberDir = memberAround(path);
      if (memberDir !== undefined && !walDirs.includes(resolve(memberDir, 'wal')))
        this.warnings.push(`only the file ${name} is read; pass its data directory to include the WAL`);
      const file = await InputDatabase.open(path, undefined, facts);
      if (isNamedAsBackup(name) && file.live && !file.hasDigest)
        this.warnings.push(`${name} is named like a backup, but has lost its SHA-256`);
      const revision = file.live?.isOpenEnded === false ? file.live.revision : undefined;
      this.#ends.push({ name, revision });
      return void this.databases.push(file);
    }
    if (!input.isFile) this.#watch(input);
    const wal = segments.length > 0 ? await this.#addWal(walDir, segments, facts) : undefined;
    if (snapDir === undefined) return;
    this.#ends.push({ name, revision: undefined });
    if (input.walFiles.database === undefined) this.warnings.push(`${name} has no database`);
    const member = { wal, walDir };
    for (const file of databases) this.databases.push(await InputDatabase.open(file, member, facts));
  }

  /** Throws if etcd runs on the directory. Otherwise remembers its files, so that a later change is noticed. */
  #watch(input: OpenedInput): void {
    const { name, walFiles: files } = input;
    const { walDir, memberDir, database } = files;
    if (database !== undefined && input.isLocked()) throw runningMember(database);
    if (memberDir !== undefined && input.walDir !== undefined && this.databases.some(({ member }) => member))
      throw new UsageError('usage', `${walDir} cannot be the WAL of several data directories`, {
        hint: 'pass each WAL directory as an argument',
      });
    const fingerprint = readMemberFingerprint(files);
    this.#fingerprints.push({ name, isUnchanged: () => readMemberFingerprint(files) === fingerprint });
  }

  async #addWal(path: string, files: readonly Segment[], facts: InputFacts): Promise<InputWal> {
    // The database of a running member may be deleted, or not be among the inputs.
    assertStopped(files.at(-1)!.path);
    const { wal, hashSpans, findings, endLoss, badSectorCount } = await facts.wal(files);
    const [first, ...more] = findings.filter(countsAsDamage);
    const rest = more.length > 0 ? ` (and ${plural(more.length, 'more finding')})` : '';
    const warning =
      first &&
      `${first.where.file ?? path} is damaged at offset ${first.where.offset ?? 0}: ${first.message}${rest}`;
    if (warning) this.warnings.push(warning);
    if (badSectorCount > 0) this.warnings.push(`${path} has ${plural(badSectorCount, 'unreadable sector')}`);
    const { end } = wal.reader;
    if (end?.verdict === 'torn' && !wal.isEndDamaged)
      this.warnings.push(`the last write to ${end.file} is incomplete, as after a crash`);
    this.wals.push({ path, wal, hashSpans, damage: first, warning, endLoss });
    return this.wals.at(-1)!;
  }
}

function isProperPrefix(start: readonly string[], all: readonly string[]): boolean {
  return start.length < all.length && start.every((item, i) => item === all[i]);
}

/** Orders derived backups from the furthest. */
export function byOrigin({ origin: a }: InputDatabase, { origin: b }: InputDatabase): number {
  return b!.revision - a!.revision || b!.consistentIndex - a!.consistentIndex;
}

/**
 * Returns false only if every input is of a cluster with other member ids, as after a restore of the derived backup.
 */
function hasOldHistory(
  { members, consistentIndex }: Origin,
  { databases, wals }: Pick<RecoveryInputs, 'databases' | 'wals'>,
): boolean {
  const isOld = (id: bigint | undefined): boolean =>
    id === undefined || members.length === 0 || members.includes(formatId(id));
  const hasOldWal = wals.some(({ wal }) => {
    // A member that joined the old cluster after the derived state has a new id too. Damage alone shows no restore.
    const showsRestore = wal.isRestored && wal.records.some(({ index }) => index > 0);
    const mayHaveJoined = !showsRestore && wal.firstIndex <= consistentIndex + 1;
    return mayHaveJoined || isOld(wal.reader.metadata?.nodeId);
  });
  const hasOldDatabase = databases.some(({ live, member }) => {
    const { members: current = [], removedMembers = [] } = live?.schema ?? {};
    if (current.length === 0) return member?.wal === undefined;
    return [...current.map(({ id }) => id), ...removedMembers].some(isOld);
  });
  return hasOldWal || hasOldDatabase;
}

function assertOneCluster(wals: readonly InputWal[]): void {
  const named = wals.flatMap(({ path, wal }) =>
    wal.reader.metadata ? { path, ...wal.reader.metadata } : [],
  );
  const other = named.find(({ clusterId }) => clusterId !== named[0]!.clusterId);
  if (!other) return;
  const [a, b] = [named[0]!, other].map(({ path, clusterId }) => `${path} (${formatId(clusterId)})`);
  throw new DifferentHistories(named[0]!.path, other.path, `${a} and ${b} belong to different clusters`);
}

function assertOneLog(wals: readonly InputWal[]): void {
  for (const [i, { path, wal }] of wals.entries()) {
    const other = wals.slice(i + 1).find((later) => compareWals(wal, later.wal) === 'different');
    if (other) throw new DifferentHistories(path, other.path);
  }
}

const COMPARED_SIZE = 64 << 10;

async function hasSameBytes(a: Source, b: Source, pacer: Pacer): Promise<boolean> {
  if (a.size !== b.size) return false;
  const buffers = [Buffer.alloc(COMPARED_SIZE), Buffer.alloc(COMPARED_SIZE)] as const;
  for (let offset = 0; offset < a.size; offset += COMPARED_SIZE) {
    for (const [i, source] of [a, b].entries())
      source.readInto(offset, buffers[i]!.subarray(0, a.size - offset));
    if (!buffers[0].equals(buffers[1])) return false;
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  return true;
}
