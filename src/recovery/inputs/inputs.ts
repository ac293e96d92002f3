/** Opens the inputs of a recovery, and sorts their files into databases and WALs. Damage is never an error here. */
import { basename, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { BadSectors } from '../../bytes/disk/bad-sectors.ts';
import { isFile, isThere, listNames } from '../../bytes/disk/directory.ts';
import { openFile } from '../../bytes/disk/source.ts';
import { ascending } from '../../bytes/memory/order.ts';
import { plural } from '../../bytes/text/humanize.ts';
import type { Pacer } from '../../bytes/work/pacer.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import { type Finding, RefusedError, ToolError, UsageError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { parseSnapName } from '../../format/snap/file.ts';
import { SEGMENT_SIZE } from '../../format/wal/layout.ts';
import { parseSegmentName } from '../../format/wal/name.ts';
import { listSegments, type Segment } from '../../format/wal/reader.ts';
import type { OpenedInput } from '../../input/input.ts';
import { assertStopped, runningMember } from '../../member/assert-stopped.ts';
import type { EffectiveWal } from '../../member/effective-wal.ts';
import { fingerprintOf } from '../../member/fingerprint.ts';
import { describeV2Keys } from '../../member/v2-data.ts';
import { scanWal } from '../../member/wal-reading.ts';
import { changedWhileRead } from '../../store/database.ts';
import type { Origin } from '../../store/schema/origin.ts';
import type { Loss } from '../../state/losses.ts';
import { differentHistories } from '../pages/record-set.ts';
import { InputDatabase } from './database.ts';
import type { InputWal } from './merged-wal.ts';
import { compareWals } from '../../state/shared-history.ts';

/** Bytes after the last record that must be readable to show that no record follows. */
const END_PROBE_BYTES = 8192;
const RECEIVED_DATABASE = /^[0-9a-f]{16}\.snap\.db$/;

export class RecoveryInputs implements Disposable {
  readonly databases: InputDatabase[] = [];
  readonly wals: InputWal[] = [];
  /** Highest index that the name of a raft snapshot shows to be committed. */
  snapshotIndex = 0;
  /** Damage that was found, for the operator. */
  readonly warnings: string[] = [];
  /** Inputs that were set aside, v2 keys, and damage of archives, which may have hidden or changed any file. */
  readonly losses: Loss[] = [];
  /** The member directories and database files, each with its newest revision if that is certain. */
  readonly #ends: Array<{ name: string; revision: number | undefined }> = [];
  readonly #fingerprints: Array<{ name: string; isUnchanged: () => boolean }> = [];

  /** Reads every WAL, and the small buckets of every database. Throws `lock.held` if etcd is running on an input. */
  static async read(inputs: readonly OpenedInput[], pacer: Pacer): Promise<RecoveryInputs> {
    const recoveryInputs = new RecoveryInputs();
    try {
      // Ties are decided by name, so that the order of the arguments does not change the result.
      for (const input of inputs.toSorted((a, b) => ascending(a.name, b.name)))
        await recoveryInputs.#add(input, pacer);
      assertOneCluster(recoveryInputs.wals);
      assertOneLog(recoveryInputs.wals);
      recoveryInputs.#setAsideDerived();
      return recoveryInputs;
    } catch (error) {
      recoveryInputs[Symbol.dispose]();
      throw error;
    }
  }

  /** Size of the databases and of the WAL records in bytes. */
  get sizeBytes(): number {
    const segments = this.wals.flatMap(({ wal }) => wal.reader.summaries);
    const sizes = [
      ...this.databases.map(({ file }) => file.size),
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
    const changed = [...this.#fingerprints, ...this.databases].find((one) => !one.isUnchanged());
    if (changed) throw changedWhileRead({ source: changed });
  }

  [Symbol.dispose](): void {
    for (const database of this.databases) database.close();
  }

  /**
   * Drops each derived backup if another input may be of the history that it left. No entry or record of that history
   * must be added to it.
   */
  #setAsideDerived(): void {
    const derived = this.databases.filter(({ origin, member }) => origin && !member?.wal?.wal.isRestored);
    const databases = this.databases.filter((one) => !derived.includes(one));
    for (const database of derived) {
      const { name, origin } = database;
      if (!hasOldHistory(origin!, { databases, wals: this.wals })) continue;
      this.databases.splice(this.databases.indexOf(database), 1);
      database.close();
      const message = `${name} is not used: etcdkit ${origin!.command} started another history with it; restore it on its own`;
      this.losses.push({ kind: 'history', message });
    }
    const [first, ...others] = derived.filter((one) => this.databases.includes(one));
    const other = others.find(({ origin }) => !isDeepStrictEqual(origin, first!.origin));
    if (other) throw differentHistories(first!.name, other.name);
  }

  async #add(input: OpenedInput, pacer: Pacer): Promise<void> {
    const { path, name } = input;
    for (const { message } of input.damage.filter(countsAsDamage).slice(0, 1))
      this.losses.push({
        kind: 'values',
        message: `${name} is damaged, so its files may be wrong: ${message}`,
      });
    const segment = isFile(path) ? parseSegmentName(basename(path)) : undefined;
    if (segment)
      return void (await this.#addWal(path, [{ ...segment, path, open: () => openFile(path) }], pacer));
    if (isFile(path)) {
      assertStopped(path);
      if (path.endsWith(join('member', 'snap', 'db')))
        this.warnings.push(`only the file ${name} is read; pass its data directory to include the WAL`);
      const file = await InputDatabase.open(path, undefined, pacer);
      this.#ends.push({ name, revision: file.live?.isOpenEnded === false ? file.live.revision : undefined });
      return void this.databases.push(file);
    }
    const files = input.walFiles;
    const { walDir, memberDir, database } = files;
    if (database !== undefined && input.isLocked()) throw runningMember(database);
    if (memberDir !== undefined && input.walDir !== undefined && this.databases.some(({ member }) => member))
      throw new UsageError('usage', `${walDir} cannot be the WAL of several data directories`, {
        hint: 'pass each WAL directory as an argument',
      });
    const fingerprint = fingerprintOf(files);
    this.#fingerprints.push({ name, isUnchanged: () => fingerprintOf(files) === fingerprint });
    const segments = isThere(walDir) ? listSegments(walDir).segments : [];
    const wal = segments.length > 0 ? await this.#addWal(walDir, segments, pacer) : undefined;
    if (memberDir === undefined) return;

    this.#ends.push({ name, revision: undefined });
    const member = { wal, walDir };
    if (database === undefined) this.warnings.push(`${name} has no database`);
    else this.databases.push(await InputDatabase.open(database, member, pacer));
    const snapDir = join(memberDir, 'snap');
    const v2 = wal && v2KeysOf({ name, snapDir, wal: wal.wal });
    if (v2) this.losses.push({ kind: 'bucket', message: `${v2}; etcd --force-new-cluster keeps them` });
    for (const file of listNames(snapDir)) {
      this.snapshotIndex = Math.max(this.snapshotIndex, parseSnapName(file)?.index ?? 0);
      if (RECEIVED_DATABASE.test(file))
        this.databases.push(await InputDatabase.open(join(snapDir, file), member, pacer));
    }
  }

  async #addWal(path: string, files: readonly Segment[], pacer: Pacer): Promise<InputWal> {
    const sectors = files.map(() => new BadSectors());
    const segments = files.map((file, i) => ({ ...file, open: () => sectors[i]!.wrap(file.open()) }));
    const findings: Finding[] = [];
    const sink = (finding: Finding): void => {
      if (countsAsDamage(finding) || finding.code === 'wal.torn') findings.push(finding);
    };
    const wal = await scanWal(segments, sink, pacer, { readsPastTear: true });
    // The entries are read again without their checksums, so a new read error must not yield zeros.
    for (const file of sectors) file.isLenient = false;

    const [first, ...more] = findings.filter(countsAsDamage);
    if (first) {
      const rest = more.length > 0 ? ` (and ${plural(more.length, 'more finding')})` : '';
      this.warnings.push(
        `${first.where.file ?? path} is damaged at offset ${first.where.offset ?? 0}: ${first.message}${rest}`,
      );
    }
    const badCount = sectors.reduce((sum, { count }) => sum + count, 0);
    if (badCount > 0) this.warnings.push(`${path} has ${plural(badCount, 'unreadable sector')}`);
    const { end } = wal.reader;
    const endLoss = endLossOf(wal, sectors.at(-1)!);
    if (end?.verdict === 'torn' && endLoss === undefined)
      this.warnings.push(
        `the last write to ${end.file} is incomplete, as after a crash; it was never acknowledged`,
      );
    this.wals.push({ path, wal, endLoss });
    return this.wals.at(-1)!;
  }
}

function v2KeysOf(member: Parameters<typeof describeV2Keys>[0]): string | undefined {
  try {
    return describeV2Keys(member, { warn() {} });
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    // Without a readable raft snapshot, only the WAL can show them.
    const [first] = member.wal.cluster.v2Writes;
    return first && `${member.name} may have keys of the v2 API (${first.request})`;
  }
}

/**
 * Returns false only if every input is of a cluster with other member ids, as after a restore of the derived backup.
 */
function hasOldHistory(
  { members, consistentIndex }: Origin,
  { databases, wals }: Pick<RecoveryInputs, 'databases' | 'wals'>,
): boolean {
  const isOld = (id: bigint | undefined): boolean => id === undefined || members.includes(formatId(id));
  const hasOldWal = wals.some(({ wal }) => {
    // A member that joined the old cluster after the derived state has a new id too.
    const mayHaveJoined = !wal.isRestored && wal.firstIndex <= consistentIndex + 1;
    return mayHaveJoined || isOld(wal.reader.metadata?.nodeId);
  });
  const hasOldDatabase = databases.some(({ live, member }) => {
    const { members: current = [], removedMembers = [] } = live?.schema ?? {};
    if (current.length === 0) return member?.wal === undefined;
    return [...current.map(({ id }) => id), ...removedMembers].some(isOld);
  });
  return hasOldWal || hasOldDatabase;
}

/** Returns the reason why entries may be missing at the end. A crash leaves zeros in a preallocated segment. */
function endLossOf({ reader, isEndDamaged }: EffectiveWal, sectors: BadSectors): string | undefined {
  const { end, sizeBytes } = reader.summaries.at(-1)!;
  if (isEndDamaged) return 'is damaged after its last entry';
  if (sectors.overlaps(end.offset, END_PROBE_BYTES)) return 'is unreadable after its last entry';
  if (end.verdict === 'end' && sizeBytes >= SEGMENT_SIZE) return 'lacks its last segment';
  return end.isTruncated && sizeBytes < SEGMENT_SIZE ? 'is truncated' : undefined;
}

function assertOneCluster(wals: readonly InputWal[]): void {
  const named = wals.flatMap(({ path, wal }) =>
    wal.reader.metadata ? { path, ...wal.reader.metadata } : [],
  );
  const other = named.find(({ clusterId }) => clusterId !== named[0]!.clusterId);
  if (!other) return;
  const [a, b] = [named[0]!, other].map(({ path, clusterId }) => `${path} (${formatId(clusterId)})`);
  throw new RefusedError('agreement.cluster', `${a} and ${b} belong to different clusters`, {
    hint: 'pass the files of one cluster only',
  });
}

function assertOneLog(wals: readonly InputWal[]): void {
  for (const [i, { path, wal }] of wals.entries()) {
    const other = wals.slice(i + 1).find((one) => compareWals(wal, one.wal) === 'different');
    if (other) throw differentHistories(path, other.path);
  }
}
