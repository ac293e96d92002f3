/**
 * Stores what a WAL has committed, one round at a time. It holds at most one piece. While the destination fails, the later
 * entries wait in the member's WAL.
 */
import { randomBytes } from 'node:crypto';
import { Pacer } from '../../../base/work/pacer.ts';
import { countWrites, decodeV3Request, REVOCATION, toWriteOp } from '../../../check/agreement/writes.ts';
import type { Context } from '../../../context.ts';
import type { WalEntry } from '../../../datadir/effective-wal.ts';
import { type TailPart, type TailRecord, WalTail } from '../../../datadir/wal-tail.ts';
import { ignoreDamage, ToolError } from '../../../errors.ts';
import { formatId } from '../../../format/ids.ts';
import type { BackupDestination } from '../destination.ts';
import type { ClusterPosition, FollowedCluster } from './cluster.ts';
import { type PackedPiece, packPiece, type PieceForm } from './piece.ts';

/** Size of the entries from which a piece is stored, whatever they are. */
const PIECE_BYTES = 8 << 20;
/** A follower can reach the commit of one round only in the next, so a piece is late only after this many intervals. */
const LATE_INTERVALS = 3;

/** One gapless run of the WAL. */
export interface StreamState {
  id: string;
  pieceCount: number;
  writeCount: number;
  crc: number;
}

export interface ShipperSettings extends PieceForm {
  walDir: string;
  source: string;
  intervalMs: number;
  destination: BackupDestination;
  cluster: Pick<FollowedCluster, 'readPosition' | 'askMember' | 'recordCommit' | 'hasLogins'>;
  /** Whether logins are enabled, and the pieces are not encrypted. */
  isWithheld: boolean;
}

const startStream = (): StreamState => ({ id: randomBytes(4).toHex(), pieceCount: 0, writeCount: 0, crc: 0 });

const listEntries = (records: readonly TailRecord[]): WalEntry[] =>
  records.flatMap(({ entry }) => entry ?? []);

export class Shipper {
  readonly #settings: ShipperSettings;
  readonly #context: Context;
  readonly #tail: WalTail;
  readonly #pacer: Pacer;
  /** The committed records that are in no piece yet. */
  #held: TailRecord[] = [];
  #unstored: PackedPiece | undefined;
  /** The last entry for which the cluster was made to record the commit. */
  #recordedIndex = 0;
  /** The revision up to which the stream is known to have every write. */
  #revision: number | undefined;
  /** The position of the last round, if the WAL had not reached it. */
  #awaited: (ClusterPosition & { timeMs: number }) | undefined;
  stream = startStream();
  /** Whether no piece is stored, because it would show the tokens of logins. */
  isWithheld: boolean;
  /** The time up to which the stream has every write of the cluster. */
  completeMs: number | undefined;

  constructor(settings: ShipperSettings, context: Context) {
    this.#settings = settings;
    this.#context = context;
    this.#tail = new WalTail(settings.walDir);
    this.#pacer = new Pacer({ signal: context.signal });
    this.isWithheld = settings.isWithheld;
  }

  /** Throws the errors of the WAL and of the destination. The next round goes on from there. */
  async runRound(): Promise<void> {
    const { cluster } = this.#settings;
    await this.#store();
    const timeMs = Date.now();
    const position = await cluster.readPosition();
    const { metadata } = await this.#readAll();
    const { uncommitted, commit = 0 } = this.#tail;
    const lastIndex = uncommitted.at(-1)?.index ?? commit;
    const isUnrecorded = lastIndex > this.#recordedIndex && countWrites(uncommitted, 1) > 0;
    if (position && isUnrecorded && (await cluster.recordCommit())) this.#recordedIndex = lastIndex;
    const part = await this.#readAll();
    if (await this.#hasChanges()) await this.#pack(part);
    await this.#store();
    if (this.isWithheld) return await this.#resumeWithoutLogins();
    if (position && position.clusterId !== metadata?.clusterId) throw otherCluster(position, this.#settings);
    const current = position && { ...position, timeMs };
    const reached = [current, this.#awaited].find((target) => target && this.#hasWritesUpTo(target.commit));
    this.#awaited = reached === current ? undefined : current;
    if (reached) [this.completeMs, this.#revision] = [reached.timeMs, reached.revision];
  }

  #hasWritesUpTo(index: number): boolean {
    const { uncommitted, commit = 0 } = this.#tail;
    const due = uncommitted.filter((entry) => entry.index <= index);
    return (due.at(-1)?.index ?? commit) >= index && countWrites(due, 1) === 0;
  }

  /** Reads the WAL to its end, and stores each full piece, and the end of each stream. */
  async #readAll(): Promise<TailPart> {
    for (;;) {
      await this.#pacer.yieldIfDue();
      const part = this.#tail.read(PIECE_BYTES);
      const isSecret = this.#settings.encryptTo.length === 0 && listEntries(part.records).some(showsSecret);
      if (isSecret) this.isWithheld = true;
      this.#held = this.isWithheld ? [] : this.#held.concat(part.records);
      if (part.isAtEnd) return part;
      const isFull = this.#held.reduce((sum, { data }) => sum + data.length, 0) >= PIECE_BYTES;
      const isEnded = part.breakReason !== undefined;
      if (isFull || (isEnded && countWrites(listEntries(this.#held), 1) > 0)) await this.#pack(part);
      if (isEnded) this.#breakStream(part.breakReason!);
      await this.#store();
    }
  }

  /** A transaction that has failed, and a deletion without a key, leave the revision as it was. */
  async #hasChanges(): Promise<boolean> {
    const entries = listEntries(this.#held);
    const writes = entries.filter((entry) => countWrites([entry]) > 0);
    if (writes.length === 0) return false;
    const hasOnlyKeys = writes.every(
      (entry) => (toWriteOp(decodeV3Request(entry)) ?? REVOCATION) !== REVOCATION,
    );
    if (!hasOnlyKeys || this.#revision === undefined) return true;
    return (await this.#settings.cluster.askMember())?.revision !== this.#revision;
  }

  async #pack(part: TailPart): Promise<void> {
    const { source, intervalMs, cluster } = this.#settings;
    const { stream } = this;
    const timeMs = Date.now();
    const isLate = timeMs - (this.completeMs ?? 0) > LATE_INTERVALS * intervalMs;
    const after = await cluster.askMember();
    const revisionMax = after?.clusterId === part.metadata?.clusterId ? after?.revision : undefined;
    const facts = { timeMs, source, streamId: stream.id, sequence: stream.pieceCount, revisionMax, isLate };
    this.#unstored = await packPiece(
      { ...part, records: this.#held, crc: stream.crc },
      facts,
      this.#settings,
    );
    stream.crc = this.#unstored.crc;
    stream.pieceCount++;
    stream.writeCount += countWrites(listEntries(this.#held));
    this.#held = [];
  }

  async #store(): Promise<void> {
    await this.#unstored?.store(this.#settings.destination);
    this.#unstored = undefined;
  }

  #breakStream(reason: string): void {
    if (this.stream.pieceCount > 0) this.#context.notice?.(`a new stream begins: ${reason}`);
    this.stream = startStream();
    this.#held = [];
    this.#recordedIndex = 0;
    this.#revision = this.#awaited = this.completeMs = undefined;
  }

  async #resumeWithoutLogins(): Promise<void> {
    if (await this.#settings.cluster.hasLogins()) return;
    this.isWithheld = false;
    this.#breakStream('the entries with logins are left out');
  }
}

/** Returns whether an entry can have a token or a password, which no backup has, or enables those. */
function showsSecret(entry: WalEntry): boolean {
  try {
    const { authenticate, authEnable, authUserAdd, authUserChangePassword } = decodeV3Request(entry) ?? {};
    return Boolean(authenticate ?? authEnable ?? (authUserAdd ?? authUserChangePassword)?.password);
  } catch (error) {
    return ignoreDamage(error) ?? true;
  }
}

function otherCluster({ clusterId }: ClusterPosition, { walDir }: ShipperSettings): ToolError {
  return new ToolError(
    'backup.split',
    `${walDir} is not of cluster ${formatId(clusterId)}, whose backups are stored`,
    {
      hint: 'pass the endpoint and the data directory of one member',
    },
  );
}
