/**
 * Checks the pieces of `backup --follow` while the backups of their folder are verified, the oldest first. A good backup
 * stays unpacked until it is replayed to the next one.
 */
import { findReach, listIntactRuns } from '../../backups/windows.ts';
import { listKeptStreams, listLostPieces } from '../../backups/lost-pieces.ts';
import { isUsable } from '../../backups/name.ts';
import { PIECES_FOLDER } from '../../backups/piece-name.ts';
import { planRoute } from '../../backups/route.ts';
import { type FollowedFiles, type FollowedBackup, isFollowed, type Piece } from '../../backups/streams.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { step } from '../../base/text/step.ts';
import { worstOutcome } from '../../check/outcome.ts';
import { unreadableReport } from '../../check/repair-advice.ts';
import { Findings, type VerifyReport } from '../../check/report.ts';
import { type Context, showWait } from '../../context.ts';
import { CorruptError, findingOf, ToolError } from '../../errors.ts';
import type { BackupList } from '../../input/backup-list.ts';
import { childPath } from '../../input/folder-entry.ts';
import { openInput, sharingInputs } from '../../input/input.ts';
import { type JoinedPieces, joinPieces, listStreams, readDestination } from '../../input/pieces.ts';
import { type OpenedBackup, replayPieces } from './replay.ts';
import type { VerifiedPieces, VerifiedReplay } from './verified-pieces.ts';

/** Number of pieces that are unpacked at once if no replay needs them. */
const BATCH_SIZE = 64;
const VERDICTS = { good: 'good', damage: 'damaged', failed: 'unchecked' } as const;

type ReplayEnd = Pick<VerifiedReplay, 'outcome' | 'revision'>;
const UNLINKED: ReplayEnd = { outcome: 'unlinked', revision: null };
const FAILED: ReplayEnd = { outcome: 'failed', revision: null };

export class PieceCheck implements AsyncDisposable {
  readonly #list: BackupList;
  readonly #isQuick: boolean;
  readonly #context: Context;
  #destination: FollowedFiles = { series: [], streams: [] };
  /** The last good backup of each cluster id, with its unpacked files. */
  readonly #bases = new Map<bigint, OpenedBackup & { files: AsyncDisposableStack }>();
  readonly #read = new Set<Piece>();
  /** The reason for each piece that could not be read, by its path. */
  readonly #unread = new Map<string, string>();
  readonly #replays: VerifiedReplay[] = [];
  readonly #errors: ToolError[] = [];

  private constructor(list: BackupList, isQuick: boolean, context: Context) {
    this.#list = list;
    this.#isQuick = isQuick;
    this.#context = context;
  }

  /** With `isQuick`, the pieces are read, but not replayed. */
  static async open(
    list: BackupList,
    { isQuick = false }: { isQuick?: boolean | undefined },
    context: Context,
  ): Promise<PieceCheck> {
    const check = new PieceCheck(list, isQuick, context);
    await check.#attempt(async () => (check.#destination = (await readDestination(list, context))!));
    return check;
  }

  /** Verifies a backup, and replays the one before it. */
  async add(path: string, verify: (context: Context) => Promise<VerifyReport>): Promise<VerifyReport> {
    await using files = new AsyncDisposableStack();
    const sharing = files.use(sharingInputs(this.#context));
    const report = await verify(sharing);
    const backup = this.#listFollowed().find((stored) => stored.path === path);
    if (!backup || this.#isQuick || worstOutcome([report]) !== 'good') return report;
    const next = { ...backup, input: files.use(await openInput(path, {}, sharing)) };
    const base = this.#bases.get(backup.clusterId);
    await using _ = base?.files;
    this.#bases.set(backup.clusterId, { ...next, files: files.move() });
    if (base) await this.#replay(base, next);
    return report;
  }

  /** Replays the last backups, and reads the remaining pieces. There is a report only if the pieces are not good. */
  async finish(): Promise<{ pieces: VerifiedPieces; report: VerifyReport | undefined }> {
    for (const base of this.#bases.values()) await this.#replay(base, undefined);
    await this.#attempt(() => this.#checkFiles());
    const path = childPath(this.#list.path, PIECES_FOLDER);
    const report = this.#errors.length > 0 ? this.#buildReport(path) : undefined;
    const verdict = VERDICTS[worstOutcome(report ? [report] : [])];
    return { pieces: { path, verdict, pieceCount: this.#read.size, replays: this.#replays }, report };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { files } of this.#bases.values()) await files.disposeAsync();
  }

  #listFollowed(): FollowedBackup[] {
    return this.#destination.series
      .flatMap(({ past }) => past)
      .filter(isFollowed)
      .filter(isUsable);
  }

  async #replay(base: OpenedBackup, next: OpenedBackup | undefined): Promise<void> {
    const end = (await this.#attempt(() => this.#follow(base, next))) ?? FAILED;
    this.#replays.push({ path: base.path, nextPath: next?.path ?? null, ...end });
  }

  async #follow(base: OpenedBackup, next: OpenedBackup | undefined): Promise<ReplayEnd> {
    const destination = this.#destination;
    const way = { destination, bases: [base], end: next, isAtEnd: false, revisionMin: 0, losses: [] };
    const route = planRoute(way, base);
    const runs = listIntactRuns(route).filter((run) => run.at(-1)!.lastIndex >= base.index);
    const reach = findReach(runs, base.index);
    if (!next && reach < route.lastIndex) return UNLINKED;
    const isContinued = reach > base.index && base.index < (next?.index ?? Infinity);
    if (next && (next.index < base.index || (!isContinued && next.revision !== base.revision)))
      return UNLINKED;
    showWait(this.#context, `replaying ${base.path}`);
    using joined = await this.#join(isContinued ? runs.filter(([first]) => first!.firstIndex <= reach) : []);
    // A piece that the job has pruned meanwhile is no finding.
    if (joined.unread.length > 0) return UNLINKED;
    const request = { destination, base, next, wals: joined.wals, reach: isContinued ? reach : base.index };
    const revision = await replayPieces(request, this.#quiet);
    return revision === undefined ? UNLINKED : { outcome: next ? 'equal' : 'ended', revision };
  }

  /** The number of phases was announced without the replays. */
  get #quiet(): Context {
    const { progress: _, ...quiet } = this.#context;
    return quiet;
  }

  async #join(streams: FollowedFiles['streams']): Promise<JoinedPieces> {
    const joined = await joinPieces(streams, this.#quiet);
    for (const piece of streams.flat()) this.#read.add(piece);
    for (const { piece, message } of joined.unread) this.#unread.set(piece.path, message);
    return joined;
  }

  /** Reports the missing and the damaged pieces of the kept periods, or those since the selected backups. */
  async #checkFiles(): Promise<void> {
    const { path, backups, older } = this.#list;
    const selected = this.#listFollowed().filter((stored) => backups.some((own) => own.path === stored.path));
    const startMs = older ? Math.min(...selected.map(({ timeMs }) => timeMs)) : -Infinity;
    const isDue = (piece: Piece): boolean => piece.timeMs >= startMs || this.#read.has(piece);
    for (const { kind, piece, message } of listLostPieces(this.#destination).filter((loss) =>
      isDue(loss.piece),
    ))
      if (kind === 'missing') this.#errors.push(new CorruptError('backup.pieces', message));
      else this.#unread.set(piece.path, message);
    const due = listKeptStreams(this.#destination).flat().filter(isDue);
    const rest = due.filter((piece) => !this.#read.has(piece));
    await this.#attempt(async () => {
      for (let at = 0; at < rest.length; at += BATCH_SIZE) {
        showWait(this.#context, 'reading the pieces');
        using _ = await this.#join(rest.slice(at, at + BATCH_SIZE).map((piece) => [piece]));
      }
    });
    if (this.#unread.size === 0) return;
    const listed = new Set((await listStreams(path, this.#context)).flat().map((piece) => piece.path));
    for (const piece of due) {
      const message = listed.has(piece.path) ? this.#unread.get(piece.path) : undefined;
      if (message !== undefined) this.#errors.push(new CorruptError('backup.altered', message));
    }
  }

  /** Returns undefined after an error, which becomes a finding. */
  async #attempt<T>(run: () => Promise<T>): Promise<T | undefined> {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
      const isRepeated =
        error.code === 'bundle.identity' && this.#errors.some(({ code }) => code === error.code);
      if (!isRepeated) this.#errors.push(error);
      return undefined;
    }
  }

  #buildReport(path: string): VerifyReport {
    const findings = new Findings();
    const sink = findings.layer('WAL');
    for (const error of this.#errors) sink(findingOf(error, 'lossy'));
    const report = unreadableReport(path, this.#errors[0]);
    const verdict = findings.verdict();
    const hint = [
      step(
        'to see which moments can be restored',
        sh`etcdkit backup ls ${argument(this.#list.path)} --check`,
      ),
    ];
    return {
      ...report,
      verdict,
      damageCount: findings.damageCount,
      layers: findings.layers(),
      findings: findings.kept,
      next: verdict === 'DAMAGED' ? { step: { kind: 'hint', hint } } : report.next,
    };
  }
}
