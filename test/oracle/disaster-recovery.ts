/** Recovers from a disaster, and starts real etcd on the result. */
import assert from 'node:assert/strict';
import fs, { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { plainContext } from '../../src/context.ts';
import type { RecoverReport } from '../../src/recovery/recover-summary.ts';
import { recover } from '../../src/recovery/recover.ts';
import { runProgram } from '../cli/program.ts';
import { mapDatabase } from '../fuzz/database-map.ts';
import { identityOf, readLost, type Recovered, versionsIn } from '../support/recovery-truth.ts';
import type { Site } from './disaster-site.ts';
import type { Disaster } from './disasters.ts';
import { ask, type EtcdServer, freeMemberPorts, getAll } from './etcd.ts';
import { restoreSingle, serve } from './healthy.ts';

/** Makes every read fail that touches a bad sector of the site. */
async function withBadSectors<T>({ badSectors }: Site, run: () => Promise<T>): Promise<T> {
  const { readSync } = fs;
  const sectors = badSectors.map(({ path, offset }) => ({ inode: statSync(path).ino, offset }));
  let failureCount = 0;
  fs.readSync = ((fd: number, ...rest: [Buffer, number, number, number]) => {
    const [, , length, position] = rest;
    const touched = sectors.filter(({ offset }) => position <= offset && offset < position + length);
    if (!touched.some(({ inode }) => inode === fs.fstatSync(fd).ino)) return readSync(fd, ...rest);
    failureCount++;
    throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO' });
  }) as typeof readSync;
  syncBuiltinESMExports();
  try {
    const result = await run();
    assert.equal(failureCount > 0, sectors.length > 0, 'a bad sector was never read');
    return result;
  } finally {
    fs.readSync = readSync;
    syncBuiltinESMExports();
  }
}

export interface Rescue extends Recovered {
  report: RecoverReport;
  /** The backup to restore. */
  path: string;
  compactRevision: number;
}

/** Runs `recover` on the inputs, followed by the edit that the disaster calls for. */
export async function rescue(
  { beforeDelete, edit }: Disaster,
  site: Site,
  inputs: string[],
): Promise<Rescue> {
  const [output, lost] = [join(site.folder, 'rescued.db'), join(site.folder, 'lost.jsonl')];
  const until = beforeDelete === undefined ? undefined : { deletedKey: beforeDelete };
  const report = await withBadSectors(site, () => recover(inputs, { output, lost, until }, plainContext()));
  const path = edit ? join(site.folder, 'edited.db') : output;
  if (edit) {
    const { exitCode, stderr } = runProgram(['edit', output, '-o', path, ...edit]);
    assert.equal(exitCode, 0, stderr);
  }
  const bytes = readFileSync(output);
  const [versions, compactRevision] = [versionsIn(bytes), mapDatabase(bytes).compacted];
  return { report, path, versions, compactRevision, revision: report.revision, lost: readLost(lost) };
}

/** Returns the identities of a server's live keys. Throws unless it then accepts a write. */
export async function usableKeys(server: EtcdServer): Promise<Set<string>> {
  const { kvs } = await getAll(server);
  await ask(server, ['put', 'recovered', 'yes']);
  return new Set(
    kvs.map(({ key, value, modRevision: revision, lease }) =>
      identityOf({ key: key.toString('latin1'), value: value.toString('latin1'), revision, lease }),
    ),
  );
}

/** Restores a backup with etcd's own tool, and returns the keys of an etcd that was started on it. */
export async function keysAfterRestore(
  site: Site,
  backup: string,
  args: string[] = [],
): Promise<Set<string>> {
  const { version } = site.originals;
  const folder = mkdtempSync(join(site.folder, 'restored-'));
  const target = { dataDir: join(folder, 'data'), ports: await freeMemberPorts() };
  try {
    await restoreSingle(version, backup, { ...target, args });
    return await serve(version, target, usableKeys);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
