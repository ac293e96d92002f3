/**
 * Builds one backup from a folder of gardener: a full backup, plus each later revision of the deltas once.
 *
 * The result never hides a loss. If it ends before the wanted point, or its full backup is damaged, there is a finding,
 * and its origin record says that it is lossy. The record also keeps any WAL from being applied to the result, whose
 * consistent index is still that of the full backup.
 */
import { disposableList } from '../../bytes/closing.ts';
import type { Source } from '../../bytes/disk/source.ts';
import { plural } from '../../bytes/text/humanize.ts';
import { Pacer } from '../../bytes/work/pacer.ts';
import { CorruptError, type Finding, findingOf, ToolError } from '../../errors.ts';
import type { DeltaEvent } from '../../format/backup/delta.ts';
import { schemaOfView } from '../../member/schema-reader.ts';
import { assertDigest, type Database, openDatabase, startDigest } from '../../store/database.ts';
import { boltTarget, createFile } from '../../store/new-file.ts';
import { rewrite, viewSource } from '../../store/rewrite.ts';
import { encodeOrigin, ORIGIN_KEY, originOf } from '../../store/schema/origin.ts';
import { encodeIndex } from '../../store/schema/rows.ts';
import type { Context } from '../context.ts';
import type { FolderEntry } from '../folder-entry.ts';
import { readDelta } from './delta.ts';
import {
  deltasAfter,
  fullsToTry,
  furthestFile,
  type GardenerFile,
  type GardenerFiles,
  gardenerFilesOf,
  type GardenerLimit,
  isOvertaken,
  olderDeltasOf,
} from './files.ts';
import { DeltaHistory } from './history.ts';

const DELTA_DOUBT = 'deltas hold only keys, so changes of users, roles and leases are missing';
const REPLAY_DOUBT =
  "the full backup looks like one of gardener's compaction job, in which keys lose their leases";
/** Time after which an upload counts as failed. */
const UPLOAD_MS_MAX = 3_600_000;
/** The names hold whole seconds. */
const NAME_PRECISION_MS = 1000;

export interface MergeOptions {
  /** The files to use, if not all of the folder. */
  parts?: readonly FolderEntry[] | undefined;
  /** The point to stop at. Only a revision or a time ends the deltas early; other kinds are left to the caller. */
  until?: { revision: number } | { timeMs: number } | object | undefined;
  /** Throws `CorruptError` if a full backup is damaged. The rewrite can otherwise hide damage that has a valid SHA-256. */
  checkFull?: ((source: Source, pacer: Pacer) => Promise<unknown>) | undefined;
  /** Compacts the result at its last revision. That drops the evidence of damage, so pass `checkFull` too. */
  compacts?: boolean | undefined;
  /** Also checks the deltas after the newest full backup that the result does not need. */
  checksAllDeltas?: boolean | undefined;
}

/** A file without its wrappers. */
export interface PlainFile {
  path: string;
  damage: readonly Finding[];
}

export interface MergeJob extends MergeOptions {
  folder: string;
  parts: readonly FolderEntry[];
  /** The listing of a folder has the files before the newest full backup as items of their own, but that of an archive does not. */
  checksOlderFiles?: boolean | undefined;
  /** Path of the backup to create. */
  output: string;
  /** Unpacks a full backup. The file must exist for as long as the result is used. */
  open(path: string): Promise<PlainFile>;
}

export interface Merged {
  /** `output`, or the plain full backup if it is the result. */
  path: string;
  findings: Finding[];
}

interface Base extends Disposable {
  file: GardenerFile;
  database: Database;
  history: DeltaHistory;
  /** Why its values are not confirmed. */
  damage: Finding | undefined;
}

/** Throws `delta.gap` without a full backup, `recover.until` for a time before the oldest, and errors of access. */
export async function mergeGardener(job: MergeJob, context: Context): Promise<Merged> {
  const merge = new Merge(job, context);
  using bases = disposableList<Base>();
  let fallback: string | undefined;
  const candidates = merge.candidates();
  for (const file of candidates) {
    const plain = await job.open(file.path).catch((error: unknown) => merge.addDamage(error, file));
    merge.findings.push(...(plain?.damage ?? []));
    fallback ??= plain?.path;
    const base = plain && (await merge.openBase(file, plain.path));
    if (base && merge.isPassedOver(base) && file !== candidates.at(-1)) {
      base[Symbol.dispose]();
      continue;
    }
    if (base) bases.push(base);
    if (base && !base.damage && !job.checksOlderFiles) break;
  }
  const base = bases.find(({ damage }) => !damage) ?? bases[0];
  const merged =
    base && (await merge.build(base).catch((error: unknown) => merge.addDamage(error, base.file)));
  merge.noteSalvage(merged ? base!.history.revision : 0);
  if (merged) return merged;
  const [first] = merge.findings;
  if (fallback === undefined) throw new CorruptError(first!.code, first!.message, first);
  const message = `the deltas in ${job.folder} reach revision ${merge.lastRevision()}, but cannot be applied, because no full backup is readable`;
  merge.findings.push({ code: 'delta.gap', severity: 'lossy', message, where: { file: job.folder } });
  return { path: fallback, findings: merge.findings };
}

class Merge {
  readonly findings: Finding[] = [];
  readonly #job: MergeJob;
  readonly #context: Context;
  readonly #pacer: Pacer;
  readonly #files: GardenerFiles;
  readonly #limit: GardenerLimit;
  /** For each revision that was read after the limit of time: its earliest time in any delta. */
  readonly #laterTimes = new Map<number, number>();
  /** A delta with a revision from before the limit, although another delta has it and earlier ones after the limit. */
  #backdated: GardenerFile | undefined;
  /** Time in the name of the last delta that has added a revision. */
  #lastUsedMs = 0;
  /** A sentence for each full backup that is unreadable or fails its SHA-256. */
  readonly #fullDamage: Array<{ timeMs: number; text: string }> = [];
  /** The first of those full backups. */
  #damagedFull: GardenerFile | undefined;
  /** The first contradiction between the files. */
  #conflict: string | undefined;

  constructor(job: MergeJob, context: Context) {
    this.#job = job;
    this.#context = context;
    this.#pacer = new Pacer({ signal: context.signal });
    this.#files = gardenerFilesOf(job.folder, job.parts);
    this.#limit = { revision: Infinity, timeMs: Infinity, ...job.until };
  }

  /** Returns the full backups to start from, best first. */
  candidates(): GardenerFile[] {
    const [oldest] = this.#files.fulls;
    if (!oldest) {
      const file = this.#job.folder;
      throw new CorruptError('delta.gap', `${file} has deltas of gardener, but no full backup`, {
        where: { file },
        hint: 'add the file Full-* that precedes them',
      });
    }
    const fulls = fullsToTry(this.#files, this.#limit);
    if (fulls.length > 0) return fulls;
    const reason = `${oldest.path} is of ${timeText(oldest.timeMs)}`;
    throw new ToolError(
      'recover.until',
      `cannot find a revision at ${timeText(this.#limit.timeMs)}: ${reason}`,
      {
        hint: 'pass a revision instead',
      },
    );
  }

  lastRevision(): number {
    return furthestFile(this.#files, this.#limit.timeMs).revision;
  }

  /** Prints how to use a damaged full backup that would lead further than `revision`. */
  noteSalvage(revision: number): void {
    const full = this.#damagedFull;
    if (!full || revision >= Math.min(this.lastRevision(), this.#limit.revision) || revision >= full.revision)
      return;
    this.#context.notice?.(
      `to use what is left of ${full.path} with the deltas after it: recover that file alone, put the result under its name into a new folder with those deltas, and recover that folder`,
    );
  }

  /** Returns whether an earlier full backup is the better start. */
  isPassedOver({ file, history }: Base): boolean {
    return history.compactRevision > this.#limit.revision || isOvertaken(file, history, this.#files);
  }

  /** Records an error about the content of a file, and rethrows any other error. */
  addDamage(error: unknown, file: GardenerFile): undefined {
    if (!isDamage(error)) throw error;
    this.#damagedFull ??= file;
    const { path } = file;
    const { code, message } = error;
    const isOwn = error.where?.file === path;
    const text = isOwn ? message : `${path} is damaged: ${message}`;
    this.#fullDamage.push({ timeMs: file.timeMs, text });
    this.findings.push({ code, severity: 'lossy', message: text, where: { file: path }, affects: 'archive' });
    return undefined;
  }

  /** Returns undefined if the full backup is unreadable. */
  async openBase(file: GardenerFile, path: string): Promise<Base | undefined> {
    let database: Database | undefined;
    try {
      database = openDatabase(path);
      const countBefore = this.findings.length;
      await this.#assertIntact(database).catch((error: unknown) => this.addDamage(error, file));
      const history = new DeltaHistory(database, this.#context.disk);
      const resources = disposableList<Disposable>(history, database);
      const damage = this.findings[countBefore];
      return { file, database, history, damage, [Symbol.dispose]: resources[Symbol.dispose] };
    } catch (error) {
      database?.close();
      return this.addDamage(error, file);
    }
  }

  /** The result gets a new SHA-256, so the full backup must be intact. */
  async #assertIntact(database: Database): Promise<void> {
    if (!database.trailer) throw new CorruptError('backup.digest-missing', 'it does not end with a SHA-256');
    await assertDigest(database, startDigest(database));
    await this.#job.checkFull?.(database.source, this.#pacer);
  }

  async build(base: Base): Promise<Merged> {
    const { file, database, history, damage } = base;
    const { output, until, compacts = false } = this.#job;
    const { findings } = this;
    await this.#applyDeltas(file, history);
    const { baseRevision, revision } = history;
    if (until !== undefined && revision > baseRevision) await this.#compareWithNextFull(file, history);
    // Even if the deltas make up for a damaged full backup, its users and roles are lost.
    const fullDamage = this.#fullDamage
      .filter(({ timeMs }) => !this.#job.checksOlderFiles || timeMs >= file.timeMs)
      .map(({ text }) =>
        damage ? `${text}; any value may be wrong` : `${text}; ${file.name} is used instead`,
      );
    const losses = [
      ...fullDamage,
      ...this.#lostEnd(file, revision, await this.#laterFile(file, revision)),
      ...this.#lostUpload(history),
      ...this.#wentBack(file, history),
      ...this.#lostRestore(file),
    ];
    if (losses.length > 0) this.#noteOlderDelta(file, revision);
    const isByTime = this.#limit.timeMs < Infinity;
    if (isByTime) this.#notePoint(revision);
    const isReplayed =
      history.compactRevision === baseRevision &&
      this.#files.deltas.some((one) => one.revision === baseRevision);
    if (revision === baseRevision && losses.length === 0 && !isReplayed)
      return { path: database.path, findings };

    // The caller needs the history to find a point that is not the last revision.
    const isAtEnd = until === undefined || isByTime || this.#limit.revision === revision;
    const { rows, changes } = await history.finish(
      compacts && isAtEnd && revision > baseRevision,
      this.#pacer,
    );
    const applied = `applied ${isAtEnd ? `${plural(revision - baseRevision, 'revision')} from ` : ''}deltas to ${file.name}`;
    const schema = schemaOfView(rows, file.path, () => {});
    const inherited = originOf(schema, baseRevision);
    const doubts = isReplayed ? [DELTA_DOUBT, REPLAY_DOUBT] : [DELTA_DOUBT];
    const origin = {
      command: 'delta replay',
      isPastIndex: true,
      changes: [...losses, ...(inherited?.changes ?? []), applied, ...changes],
      doubt: [...new Set([...(inherited?.doubt?.split('; ') ?? []), ...doubts])].join('; '),
      isLossy: losses.length > 0 || inherited?.isLossy,
    };
    // etcd 3.4 stores its first consistent index with its first key.
    const consistentIndex = schema.consistentIndex ?? 1;
    rows.put('meta', Buffer.from('consistent_index'), encodeIndex(consistentIndex));
    const state = { ...schema, consistentIndex, revision };
    rows.put('meta', Buffer.from(ORIGIN_KEY), encodeOrigin(origin, state));
    const source = viewSource(rows, database.source.size);
    await createFile(this.#context.disk, output, (created) =>
      rewrite(source, undefined, boltTarget(created, { hasTrailer: true }), this.#pacer),
    );
    return { path: output, findings };
  }

  /** Names a delta that would continue the result, but that only the operator can know to be of the same history. */
  #noteOlderDelta(full: GardenerFile, revision: number): void {
    const delta = this.#files.deltas.findLast(
      (one) => one.timeMs < full.timeMs && one.firstRevision <= revision + 1 && revision < one.revision,
    );
    if (!delta || this.#files.fulls[0] === full) return;
    const reason = `${delta.path} has revision ${revision + 1}, but is older than ${full.name}, so it is not used`;
    this.#context.notice?.(
      `${reason}; if there was no restore between them, move ${full.name} out of the folder`,
    );
  }

  /** Applies the deltas up to the limit or the first gap. Another delta can stand in for a damaged one. */
  async #applyDeltas(full: GardenerFile, history: DeltaHistory): Promise<void> {
    const { checksAllDeltas, checksOlderFiles, until } = this.#job;
    const progress = this.#context.progress?.(`reading the deltas in ${this.#job.folder}`, {
      isPreparation: true,
    });
    const problems: Array<{ finding: Finding; delta: GardenerFile }> = [];
    const used = deltasAfter(full, history, this.#files);
    const deltas = [...new Set([...used, ...this.#files.deltas])];
    const unchecked = new Set(checksOlderFiles ? [] : olderDeltasOf(this.#files));
    const applied: Array<{ delta: GardenerFile; revisionBefore: number }> = [];
    const conflicting: GardenerFile[] = [];
    let readBytes = 0;
    // A delta that contradicts the result is of another history, and so are those beyond it in time.
    const isOfOtherHistory = ({ timeMs }: GardenerFile): boolean =>
      conflicting.some((one) =>
        one.timeMs >= Math.max(full.timeMs, this.#lastUsedMs) ? timeMs >= one.timeMs : timeMs <= one.timeMs,
      );
    for (const [index, delta] of deltas.entries()) {
      // Only a delta from after the next full backup could fill a gap, and it may be from after a restore.
      const isBehindGap = until !== undefined && problems.some(({ finding }) => finding.code === 'delta.gap');
      // A delta that overlaps the others can contradict the result, or have an earlier time for the next revision.
      const overlaps = delta.firstRevision <= history.revision || this.#laterTimes.has(delta.firstRevision);
      const isRelevant = overlaps || !this.#isAtLimit(history);
      const isNeeded = index < used.length && isRelevant && !isBehindGap && !isOfOtherHistory(delta);
      if (!isNeeded && (!checksAllDeltas || unchecked.has(delta))) continue;
      progress?.((readBytes += delta.sizeBytes ?? 0), 0);
      const report = (finding: Finding): void => void problems.push({ finding, delta });
      applied.push({ delta, revisionBefore: history.revision });
      try {
        for await (const events of readDelta(delta, report, this.#context))
          if (isNeeded) this.#add(events, history, delta);
      } catch (error) {
        // gardener removes old deltas at any time.
        if (!isNeeded && error instanceof ToolError && error.code === 'io.not-found') continue;
        if (!(error instanceof CorruptError)) throw error;
        report(findingOf(error));
        if (error.code === 'delta.conflict') conflicting.push(delta);
      }
    }
    const conflict = await history.findConflict(this.#pacer);
    if (conflict !== undefined) {
      this.#laterTimes.clear();
      const { delta, revisionBefore } = applied.findLast((one) => one.revisionBefore < conflict)!;
      history.revision = revisionBefore;
      const doubt =
        revisionBefore > history.baseRevision ? ', so the deltas before it may mix two histories' : '';
      const message = `revision ${conflict} in ${delta.path} does not continue the history of its keys${doubt}`;
      problems.push({ finding: { code: 'delta.conflict', severity: 'lossy', message, where: {} }, delta });
    }
    const firstGap = problems.find(({ finding }) => finding.code === 'delta.gap');
    const isDone = this.#isAtLimit(history);
    for (const problem of problems) {
      const { finding, delta } = problem;
      if (finding.code === 'delta.conflict') this.#conflict ??= finding.message;
      if (finding.code === 'delta.gap' && (problem !== firstGap || delta.revision <= history.revision))
        continue;
      // The revisions in a later full backup are not missing. `#lostEnd` reports that the result lacks them.
      const isInLaterFull = this.#files.fulls.some(
        ({ timeMs, revision }) =>
          full.timeMs < timeMs && timeMs <= delta.timeMs && revision > history.revision,
      );
      if (finding.code === 'delta.gap' && until !== undefined && isInLaterFull) continue;
      const isHarmless = finding.code !== 'delta.conflict' && (isDone || delta.revision <= history.revision);
      this.findings.push(isHarmless && !checksAllDeltas ? { ...finding, severity: 'note' } : finding);
    }
  }

  /** A restore whose full backup is missing joins the deltas of two histories. The next full backup can show that. */
  async #compareWithNextFull(base: GardenerFile, history: DeltaHistory): Promise<void> {
    const later = this.#files.fulls.filter(({ timeMs }) => timeMs > base.timeMs);
    const next = later.find(({ timeMs }) => timeMs >= this.#lastUsedMs) ?? later.at(-1);
    if (!next || this.#conflict !== undefined) return;
    const compare = async (): Promise<number | undefined> => {
      using database = openDatabase((await this.#job.open(next.path)).path);
      const revision = await history.findDifference(database, this.#pacer);
      if (revision !== undefined) await this.#assertIntact(database);
      return revision;
    };
    // The result does not need that file, so its damage is ignored.
    const revision = await compare().catch((error: unknown) => {
      if (!isDamage(error)) throw error;
    });
    if (revision === undefined) return;
    const message = `revision ${revision} in ${next.path} differs from that in the earlier files`;
    this.#conflict = message;
    this.findings.push({ code: 'delta.conflict', severity: 'lossy', message, where: { file: next.path } });
  }

  #isAtLimit({ revision }: DeltaHistory): boolean {
    return revision >= this.#limit.revision || this.#laterTimes.has(revision + 1);
  }

  #add(events: DeltaEvent[], history: DeltaHistory, delta: GardenerFile): void {
    const [{ timeMs, kv }] = events as [DeltaEvent];
    const isKnown = kv.modRevision <= history.revision;
    if (!isKnown && history.revision >= this.#limit.revision) return;
    const isAhead = kv.modRevision > history.revision + 1;
    const isInTime = timeMs <= this.#limit.timeMs;
    if (isAhead ? !this.#isAtLimit(history) : isInTime) history.add(events, delta.path);
    else if (!isKnown) {
      const otherMs = this.#laterTimes.get(kv.modRevision) ?? Infinity;
      if (isInTime && otherMs < Infinity && otherMs > this.#limit.timeMs) this.#backdated ??= delta;
      this.#laterTimes.set(kv.modRevision, Math.min(otherMs, timeMs));
    }
    if (!isKnown && kv.modRevision === history.revision) this.#lastUsedMs = delta.timeMs;
  }

  /** Returns a file with a later revision that may be within the limit. Full backups are opened, because their names can be too low. */
  async #laterFile(base: GardenerFile, revision: number): Promise<GardenerFile | undefined> {
    if (this.#backdated && this.#backdated.revision > revision) return this.#backdated;
    const furthest = furthestFile(this.#files, this.#limit.timeMs);
    const nextMs = this.#laterTimes.get(revision + 1);
    if (nextMs === undefined && furthest.revision > revision) return furthest;
    // If a file has the next revision before the time that a delta gives it, that delta is from after a restore.
    const endMs = (nextMs ?? Infinity) - NAME_PRECISION_MS;
    const { deltas, abandoned } = this.#files;
    const between = [...deltas, ...abandoned].filter(
      ({ timeMs }) => base.timeMs <= timeMs && timeMs <= endMs,
    );
    const earlier = nextMs === undefined ? undefined : between.find((one) => one.revision > revision);
    if (earlier) return earlier;
    const fulls = this.#files.fulls.filter(({ timeMs }) => this.#limit.timeMs < timeMs && timeMs <= endMs);
    for (const full of fulls) {
      if (full.revision > revision) return full;
      try {
        using database = openDatabase((await this.#job.open(full.path)).path);
        using history = new DeltaHistory(database, this.#context.disk);
        if (history.baseRevision > revision) return { ...full, revision: history.baseRevision };
        // The result of a compaction job is stored late, so the cluster can have been further at its time.
        if (history.compactRevision !== history.baseRevision) break;
      } catch (error) {
        if (!isDamage(error)) throw error;
      }
    }
    return undefined;
  }

  /** Reports if a file has a later revision, within the limit. Returns the sentences. */
  #lostEnd(full: GardenerFile, revision: number, furthest: GardenerFile | undefined): string[] {
    const conflicts = this.#conflict === undefined ? [] : [this.#conflict];
    if (!furthest || this.#limit.revision <= revision) return conflicts;
    const isUndated =
      furthest === this.#backdated || (furthest.isFull && furthest.timeMs > this.#limit.timeMs);
    const reason =
      furthest.timeMs < full.timeMs
        ? 'it is older than the full backup, so the cluster may have been restored or wiped'
        : isUndated
          ? `${furthest.isFull ? 'no delta dates' : 'the deltas disagree on the times of'} the revisions between`
          : 'no usable delta has the revisions between';
    const advice = isUndated && {
      hint: `pass --until with a revision from ${revision} to ${furthest.revision}`,
    };
    const message = `the result ends at revision ${revision}, but ${furthest.path} has ${furthest.revision}: ${reason}`;
    this.findings.push({
      code: 'delta.gap',
      severity: 'lossy',
      message,
      where: { file: this.#job.folder },
      ...advice,
    });
    return [message, ...conflicts];
  }

  /** Reports if the newest file is a delta that ends below the compaction, where no row can confirm it. Returns the sentences. */
  #wentBack(full: GardenerFile, history: DeltaHistory): string[] {
    const last = this.#files.deltas.at(-1);
    if (
      !last ||
      last.timeMs <= full.timeMs ||
      last.revision >= history.compactRevision ||
      this.#isAtLimit(history)
    )
      return [];
    const message = `${last.path} is newer than ${full.name}, but ends at revision ${last.revision}: the cluster may have been restored or wiped`;
    this.findings.push({ code: 'delta.conflict', severity: 'lossy', message, where: { file: last.path } });
    return [message];
  }

  /** Reports the newest unfinished upload, unless the result has reached its limit. Returns the sentences. */
  #lostUpload(history: DeltaHistory): string[] {
    const upload = this.#files.unfinished.at(-1);
    // The name of a full backup can have too low a revision.
    const isRepeated = upload?.isFull === false && upload.revision === history.revision;
    if (!upload || isRepeated || this.#isAtLimit(history)) return [];
    const message = `the upload of ${upload.path} has not finished, so the result ends at revision ${history.revision}`;
    const isRunning = this.#mayBeRunning(upload);
    const severity = isRunning ? 'note' : 'lossy';
    this.findings.push({ code: 'delta.gap', severity, message, where: { file: upload.path } });
    return isRunning ? [] : [message];
  }

  /** Reports an unfinished full backup between the applied deltas whose revision has gone down. Returns the sentences. */
  #lostRestore(full: GardenerFile): string[] {
    const { abandoned, deltas } = this.#files;
    const upload = abandoned.find(
      ({ isFull, timeMs, revision }) =>
        isFull &&
        full.timeMs < timeMs &&
        timeMs <= this.#lastUsedMs &&
        deltas.some((one) => full.timeMs <= one.timeMs && one.timeMs < timeMs && one.revision > revision),
    );
    // gardener's compaction job uploads such a backup too.
    if (!upload || this.#mayBeRunning(upload)) return [];
    const message = `the unfinished ${upload.path} has a lower revision than a delta before it: the cluster may have been restored`;
    this.findings.push({ code: 'delta.conflict', severity: 'lossy', message, where: { file: upload.path } });
    return [message];
  }

  /** The nightly check must not fail because it runs at the same time as an upload. */
  #mayBeRunning({ timeMs }: GardenerFile): boolean {
    return Boolean(this.#job.checksAllDeltas) && Math.abs(Date.now() - timeMs) < UPLOAD_MS_MAX;
  }

  #notePoint(revision: number): void {
    const nextMs = this.#laterTimes.get(revision + 1);
    const next = nextMs === undefined ? 'no delta dates a later one' : `the next is of ${timeText(nextMs)}`;
    this.#context.notice?.(
      `${this.#job.folder}: revision ${revision} at ${timeText(this.#limit.timeMs)}; ${next}`,
    );
  }
}

function isDamage(error: unknown): error is ToolError {
  return error instanceof CorruptError || (error instanceof ToolError && error.code === 'kind.empty');
}

const timeText = (timeMs: number): string => new Date(timeMs).toISOString().replace('.000', '');
