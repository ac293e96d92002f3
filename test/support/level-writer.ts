/** Writes databases with LevelDB itself, through the optional package classic-level. */
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Level, LevelPackage } from '../../src/format/level/library.ts';

const found: LevelPackage | undefined = await import('classic-level' as string).catch(() => undefined);

export type LevelWriter = Level<Buffer>;

interface WriterOptions {
  compression?: boolean;
  /** LevelDB's minimum is 64 KiB. */
  writeBufferSize?: number;
  maxFileSize?: number;
}

/** Opens a database for writing, tuned to create many small files. */
export async function openWriter(path: string, options: WriterOptions = {}): Promise<LevelWriter> {
  const database = new found!.ClassicLevel<Buffer>(path, {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
    compression: false,
    writeBufferSize: 1 << 16,
    maxFileSize: 1 << 20,
    ...options,
  });
  await database.open();
  return database;
}

/** Returns the files of a directory by name. */
export function filesOf(directory: string): Map<string, Buffer> {
  return new Map(readdirSync(directory).map((name) => [name, readFileSync(join(directory, name))]));
}

/** Copies the files of an open database, as a killed process would leave them. */
export function copyOf(directory: string, name: string): string {
  const copy = `${directory}-${name}`;
  cpSync(directory, copy, { recursive: true });
  return copy;
}
