/** Turns committed entries into a piece: a WAL segment that continues the CRC chain of the piece before it. */
import { hash } from 'node:crypto';
import { Readable } from 'node:stream';
import { formatPieceName, type PieceName } from '../../../backups/piece-name.ts';
import { Writer } from '../../../base/bytes/writer.ts';
import { MemorySource } from '../../../base/fs/source.ts';
import type { TailPart } from '../../../datadir/wal-tail.ts';
import { ToolError } from '../../../errors.ts';
import { startEncryption } from '../../../format/archive/age.ts';
import { COMPRESSORS } from '../../../format/archive/writer.ts';
import { metadata as metadataMessage } from '../../../format/proto/memberpb.ts';
import { hardState } from '../../../format/proto/raftpb.ts';
import { RECORD_TYPE } from '../../../format/wal/layout.ts';
import { encodeRecord } from '../../../format/wal/writer.ts';
import type { BackupDestination } from '../destination.ts';
import { checkStored, type PackOptions } from '../packing.ts';
import { computeSeal } from '../seal.ts';

/** A piece that is not stored yet. */
export interface PackedPiece {
  /** The CRC that the next piece continues. */
  crc: number;
  /** Stores it, and reads it back. After a failure, it can be called again. */
  store(destination: BackupDestination): Promise<void>;
}

export type PieceForm = Pick<PackOptions, 'compression' | 'encryptTo'>;

/** The part must have an entry. */
export async function packPiece(
  {
    records,
    metadata,
    state,
    crc: startCrc,
  }: Pick<TailPart, 'records' | 'metadata' | 'state'> & { crc: number },
  facts: Pick<PieceName, 'timeMs' | 'source' | 'streamId' | 'sequence' | 'revisionMax' | 'isLate'>,
  { compression, encryptTo }: PieceForm,
): Promise<PackedPiece> {
  const indexes = records.flatMap(({ entry }) => entry?.index ?? []);
  const [firstIndex, lastIndex] = [indexes[0]!, indexes.at(-1)!];
  const all = [
    { type: RECORD_TYPE.crc },
    { type: RECORD_TYPE.metadata, data: metadataMessage.encode(metadata!) },
    ...records,
    { type: RECORD_TYPE.state, data: hardState.encode({ ...state, commit: lastIndex }) },
  ];
  const writer = new Writer();
  const crc = all.reduce((before, record) => encodeRecord(writer, { ...record, crc: before }), startCrc);
  const segment = writer.view();
  const encryption = encryptTo.length > 0 ? await startEncryption(encryptTo) : undefined;
  const compressed = COMPRESSORS[compression](Readable.from([segment]));
  const packed = Buffer.concat(await Array.fromAsync(encryption?.encrypt(compressed) ?? compressed));
  const name = formatPieceName({
    ...facts,
    clusterId: metadata!.clusterId,
    firstIndex,
    lastIndex,
    seal: await computeSeal(Readable.from([packed])),
    extension: `.wal.${compression}${encryption ? '.age' : ''}`,
  });
  const check = checkStored(name, [{ name, sha256: hash('sha256', segment) }], { encryption });
  return {
    crc,
    store: (destination) =>
      destination.store(name, new MemorySource(packed), check).catch((error: unknown) => {
        // An earlier attempt has failed after it had stored the piece.
        if (!(error instanceof ToolError) || error.code !== 'io.exists') throw error;
      }),
  };
}
