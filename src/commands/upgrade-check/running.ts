/** Verifies the database of a running member, whose own file keeps changing. */
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onDispose } from '../../base/closing.ts';
import { freeTemporaryBytes, MORE_ROOM_HINT, TemporaryDirectory } from '../../base/fs/temporary-directory.ts';
import { DisplayNames } from '../../base/text/display-names.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import { assertAccessible } from '../../check/outcome.ts';
import type { VerifyReport } from '../../check/report.ts';
import { verify } from '../../check/verify.ts';
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import type { HostOptions } from '../../host/find.ts';
import { writeConsistentCopy } from '../../input/consistent-copy.ts';
import type { ConnectionOptions } from '../../ui/connection-flags.ts';
import { flagText } from '../../ui/flags.ts';
import { readConnectionOrHost } from '../../host/options.ts';
import type { UpgradeInput } from '../../inspect/upgrade-input.ts';

/** The options that lead to the running member. */
export type MemberAccess = ConnectionOptions & HostOptions;

/** Returns the findings about a copy, or else about a backup from that member. Throws if it can get neither. */
export async function verifyRunning(
  read: UpgradeInput,
  access: MemberAccess,
  context: Context,
): Promise<VerifyReport['findings']> {
  const { database } = read.input;
  const { signal, disk, progress } = context;
  const directory = new TemporaryDirectory('copy');
  using _ = onDispose(() => directory.remove());
  assertRoom(read.sizeBytes);
  const target = join(directory.path, 'db');
  if (!(await writeConsistentCopy(database, { target, signal, disk })))
    await fetchFromMember(read, target, access, context);
  const report = await verify(target, { signal, progress: progress?.('checking the data') });
  assertAccessible(report);
  const names = new DisplayNames();
  names.add(target, database);
  return names.withDisplayPaths(report.findings);
}

/** Throws unless as much space stays free as the copy takes, because the member may need the same disk or memory. */
function assertRoom(sizeBytes: number): void {
  const neededBytes = 2 * sizeBytes;
  if (freeTemporaryBytes() >= neededBytes) return;
  throw new ToolError(
    'io.no-space',
    `a copy needs ${humanizeBytes(neededBytes)} of free space in ${tmpdir()}`,
    {
      hint: MORE_ROOM_HINT,
    },
  );
}

/** Writes a backup from the endpoint that has this member's id. That of another member says nothing about these pages. */
async function fetchFromMember(
  { member }: UpgradeInput,
  path: string,
  access: MemberAccess,
  context: Context,
): Promise<void> {
  const problem = 'the database is too large or too busy for a copy';
  if (member === undefined || member instanceof ToolError)
    throw new ToolError('backup.changing', `${problem}, and no WAL shows which member to ask for a backup`, {
      hint: 'pass the data directory, or stop etcd',
    });
  const { fetchDatabase } = await import('../../output/capture/running-member.ts');
  const reasons: string[] = [];
  const noteFailure = (error: unknown): undefined => {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    reasons.push(error.message);
  };
  const server = await readConnectionOrHost(access, context).catch(noteFailure);
  for (const endpoint of server ? [server.endpoint, ...(server.fallbacks ?? [])] : []) {
    try {
      const asked = { ...server, endpoint, memberId: member.nodeId };
      return await fetchDatabase(asked, { path, hasTrailer: true }, context);
    } catch (error) {
      noteFailure(error);
      rmSync(path, { force: true });
    }
  }
  const reason = reasons.join('; ') || 'its endpoint is unknown';
  throw new ToolError('backup.changing', `${problem}, and the member sent no backup: ${reason}`, {
    hint: `pass ${flagText('endpoints')} with an address of this member, and its TLS files or login`,
  });
}
