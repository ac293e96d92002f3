/** Writes small backups with a given revision and age. */
import { utimesSync, writeFileSync } from 'node:fs';
import { buildDatabase, put, sealed } from '../store/database-builder.ts';

export const HOUR_MS = 3_600_000;

interface BackupSpec {
  /** At least 2. */
  revision: number;
  ageHours: number;
  /** Returns the bytes to write instead of the intact ones. */
  damage?: ((bytes: Buffer) => Uint8Array) | undefined;
}

/** Changes one byte of a value, which only the SHA-256 reveals. */
export function changeValue(bytes: Buffer): Buffer {
  bytes.write('X', bytes.indexOf('payload'));
  return bytes;
}

export function writeBackup(path: string, { revision, ageHours, damage }: BackupSpec): void {
  const records = Array.from({ length: revision - 1 }, (_, i) =>
    put(i + 2, `key-${i}`, { value: 'payload' }),
  );
  const bytes = Buffer.from(sealed(buildDatabase({ records })));
  writeFileSync(path, damage?.(bytes) ?? bytes);
  const time = new Date(Date.now() - ageHours * HOUR_MS);
  utimesSync(path, time, time);
}
