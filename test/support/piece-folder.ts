/** A destination of `backup --follow`, which a test fills step by step from a simulated member. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { PIECES_FOLDER } from '../../src/backups/piece-name.ts';
import { type BackupDestination, openDestination } from '../../src/commands/backup/destination.ts';
import { packPiece } from '../../src/commands/backup/follow/piece.ts';
import { plainContext } from '../../src/context.ts';
import type { TailRecord } from '../../src/datadir/wal-tail.ts';
import { entry as entryMessage } from '../../src/format/proto/raftpb.ts';
import { internalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import { RECORD_TYPE } from '../../src/format/wal/layout.ts';
import { MEMBER, sealed, text } from '../store/database-builder.ts';
import { backupName, sealOf } from './backup-names.ts';
import { type Request, SimulatedMember, UNSYNCED_DISK } from './simulated-member.ts';

export const STEP_MS = 10_000;
const CLUSTER_ID = MEMBER.id + 1n;

interface Shipping {
  source: string;
  streamId: string;
  sequence: number;
  crc: number;
  /** Number of the records that are stored or skipped. */
  doneCount: number;
}

export class PieceFolder {
  readonly path: string;
  /** The paths of the stored files, in order. */
  readonly backups: string[] = [];
  readonly pieces: string[] = [];
  /** The time of the last file. Each file advances it. */
  timeMs = Math.floor(Date.now() / 60_000) * 60_000 - 3_600_000;
  rules = 'n24p10';
  encryptTo: string[] = [];
  member!: SimulatedMember;
  #records: TailRecord[] = [];
  #destination!: BackupDestination;
  #streamCount = 0;
  stream = this.startStream();

  private constructor(path: string) {
    this.path = path;
  }

  /** Starts with one piece and one backup, as the job does. */
  static async start(t: TestContext, path: string, encryptTo: string[] = []): Promise<PieceFolder> {
    const folder = new PieceFolder(path);
    const pieces = join(path, PIECES_FOLDER);
    mkdirSync(pieces, { recursive: true });
    folder.encryptTo = encryptTo;
    folder.#destination = await openDestination(pieces, {}, plainContext({ disk: UNSYNCED_DISK }));
    await folder.restart(t);
    return folder;
  }

  /** Wipes the member, which keeps its ids, and goes on with a new stream and a backup. */
  async restart(t: TestContext, writeCount = 2): Promise<void> {
    this.member = await SimulatedMember.start(t);
    this.#records = [];
    this.stream = this.startStream();
    this.put(writeCount);
    await this.storePiece({ isLate: true });
    await this.storeBackup();
  }

  /** Returns a stream that begins after some of the records. */
  startStream(source = 'job', doneCount = 0): Shipping {
    return { source, streamId: String(++this.#streamCount).padStart(8, '0'), sequence: 0, crc: 0, doneCount };
  }

  get recordCount(): number {
    return this.#records.length;
  }

  /** Logs a request. The member applies `applied` in its place. */
  apply(request: Request, applied = request): void {
    const { member } = this;
    const entry = member.append(request);
    const data = internalRaftRequest.encode({ header: { id: 1n }, ...applied });
    member.applier.apply({ ...entry, data }).compaction?.finish();
    const at = { file: 'wal', offset: 0 };
    this.#records.push({
      type: RECORD_TYPE.entry,
      data: entryMessage.encode(entry),
      entry: { ...entry, at },
    });
  }

  put(count = 1): void {
    for (let i = 0; i < count; i++)
      this.apply({ put: { key: text(`k${this.member.revision}`), value: text(`at ${this.timeMs}`) } });
  }

  /** Stores a piece for each of some writes. */
  async write(pieceCount: number, writeCount = 2): Promise<void> {
    for (let i = 0; i < pieceCount; i++) {
      this.put(writeCount);
      await this.storePiece();
    }
  }

  async storePiece({ isLate = false, stream = this.stream } = {}): Promise<void> {
    const part = {
      records: this.#records.slice(stream.doneCount),
      metadata: { nodeId: MEMBER.id, clusterId: CLUSTER_ID },
      state: { term: this.member.term, vote: MEMBER.id, commit: 0 },
      crc: stream.crc,
    };
    const facts = { ...stream, timeMs: (this.timeMs += STEP_MS), revisionMax: this.member.revision, isLate };
    const piece = await packPiece(part, facts, { compression: 'gz', encryptTo: this.encryptTo });
    await piece.store(this.#destination);
    const folder = join(this.path, PIECES_FOLDER);
    this.pieces.push(join(folder, readdirSync(folder).sort().at(-1)!));
    Object.assign(stream, { sequence: stream.sequence + 1, crc: piece.crc, doneCount: this.recordCount });
  }

  async storeBackup(source = this.stream.source): Promise<void> {
    const { member, rules } = this;
    const bytes = gzipSync(sealed(await member.commit()));
    const position = { revision: member.revision, keyCount: member.revision - 1, index: member.lastIndex };
    const timeMs = (this.timeMs += STEP_MS);
    const name = backupName({
      timeMs,
      clusterId: CLUSTER_ID,
      source,
      rules,
      seal: sealOf(bytes),
      ...position,
    });
    this.backups.push(join(this.path, name));
    writeFileSync(join(this.path, name), bytes);
  }
}

/** Returns a folder with three backups. Three pieces follow each of them, and one precedes the first. */
export async function steadyFolder(t: TestContext, path: string, writeCount = 2): Promise<PieceFolder> {
  const folder = await PieceFolder.start(t, path);
  for (const hasBackup of [true, true, false]) {
    await folder.write(3, writeCount);
    if (hasBackup) await folder.storeBackup();
  }
  return folder;
}

/** Changes a byte of a file, but not its size. */
export function flipByte(path: string): void {
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.fill(bytes[20]! ^ 1, 20, 21));
}
