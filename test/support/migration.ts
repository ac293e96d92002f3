/** Runs `migrate` on a data directory and inspects the result. */
import { join } from 'node:path';
import { Pacer } from '../../src/base/work/pacer.ts';
import { type Log, plainContext } from '../../src/context.ts';
import type { EffectiveWal } from '../../src/datadir/effective-wal.ts';
import type { MemberState } from '../../src/datadir/member-state.ts';
import { type MigrationPaths, readMember } from '../../src/datadir/reader.ts';
import { obstaclesTo } from '../../src/datadir/upgrade.ts';
import { hashkv } from '../../src/commands/hashkv/hashkv.ts';
import { migrate, type MigrateOptions, type MigrateResult } from '../../src/commands/migrate/migrate.ts';
import { parseTarget } from '../../src/commands/migrate/plan.ts';

export const databaseOf = (dataDir: string): string => join(dataDir, 'member', 'snap', 'db');

export const pathsOf = (dataDir: string): MigrationPaths => ({
  database: databaseOf(dataDir),
  snapDir: join(dataDir, 'member', 'snap'),
  walDir: join(dataDir, 'member', 'wal'),
});

export function runMigrate(
  dataDir: string,
  to: string,
  over: Partial<MigrateOptions> = {},
  log?: Log,
): Promise<MigrateResult> {
  const options = { targetVersion: to, ...over, timeout: over.timeout ?? 50 };
  return migrate(dataDir, options, plainContext(log ? { log } : {}));
}

export function membersIn(dataDir: string): Promise<{ state: MemberState; wal: EffectiveWal }> {
  return readMember(pathsOf(dataDir), plainContext().log, new Pacer());
}

/** Returns the kinds of obstacles that prevent a server from starting. */
export async function obstaclesIn(dataDir: string, to: string): Promise<string[]> {
  const { state } = await membersIn(dataDir);
  return obstaclesTo(parseTarget(to), state).map(({ kind }) => kind);
}

export async function hashOf(dataDir: string): Promise<number> {
  return (await hashkv(databaseOf(dataDir), {}, plainContext())).hash;
}

/** Returns a logger that records its messages. */
export function recorder(): { log: Log; lines: string[] } {
  const lines: string[] = [];
  const add = (fields: object, message: string): void =>
    void lines.push(`${message} ${JSON.stringify(fields)}`);
  return { log: { debug: add, info: add, warn: add }, lines };
}
