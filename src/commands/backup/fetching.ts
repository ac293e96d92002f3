/** Receives and verifies a backup from the first member that has a good one, and packs it meanwhile. */
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MORE_ROOM_HINT } from '../../base/fs/temporary-directory.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { KubeNeeds } from '../../check/kube-needs.ts';
import { assertAccessible, countsAsDamage } from '../../check/outcome.ts';
import { verify } from '../../check/verify.ts';
import type { EndpointOptions } from '../../client/with-client.ts';
import { type Finding, ToolError } from '../../errors.ts';
import { type BackupName } from '../../input/backup-name.ts';
import type { Context } from '../../context.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { createFile, outputTo } from '../../store/new-file.ts';
import { ArrivingFile } from './arriving-file.ts';
import {
  failureOfMember,
  type HealthyMember,
  type MemberChoice,
  withMember,
} from '../../client/member-choice.ts';
import { type PackOptions, Packer } from './packing.ts';
import { streamBackup } from '../../output/fetch.ts';
import { hintSteps } from '../../base/text/step.ts';

interface Fetched extends Pick<BackupName, 'timeMs' | 'revision' | 'keyCount'> {
  file: ArrivingFile;
  member: HealthyMember;
  /** The running compression, which the receiver must dispose of. */
  packing: Packer;
  /** The first finding of the check, if it is not a note. */
  damage: Finding | undefined;
  kubernetes: KubeNeeds | undefined;
}

/** Tries the healthy members in order. Returns a damaged backup only if none has a good one. */
export async function fetchFromAny(
  options: EndpointOptions,
  {
    members,
    errors,
    directory,
    warnings,
    ...form
  }: PackOptions & MemberChoice & { directory: string; warnings: string[] },
  context: Context,
): Promise<Fetched> {
  let damaged: Fetched | undefined;
  for (const [index, member] of members.entries()) {
    const { endpoint, alarms } = member;
    const path = join(directory, `backup ${index}`);
    const fetched = await fetchFrom(options, { member, path, form }, context).catch(failureOfMember);
    if (fetched instanceof ToolError) errors.push(fetched);
    else if (fetched.damage) {
      await fetched.packing[Symbol.asyncDispose]();
      damaged ??= fetched;
      warnings.push(`the backup of ${endpoint} fails its check: ${fetched.damage.message}`);
    } else {
      warnings.push(...errors.map(({ message }) => `a member was passed over: ${message}`));
      warnings.push(...alarms.map((alarm) => `${endpoint} reports ${alarm}`));
      return fetched;
    }
    if (damaged?.file.path !== path) rmSync(path, { force: true });
  }
  if (damaged)
    return { ...damaged, packing: new Packer(damaged.file, { ...form, timeMs: damaged.timeMs }, context) };
  const [first] = errors as [ToolError];
  const message = `cannot take a backup: ${errors.map((error) => error.message).join('; ')}`;
  throw new ToolError(first.code, message, { hint: hintSteps(first), cause: first });
}

/** Receives and verifies the backup of one member, and packs it meanwhile. */
async function fetchFrom(
  server: EndpointOptions,
  { member, path, form }: { member: HealthyMember; path: string; form: PackOptions },
  context: Context,
): Promise<Fetched> {
  const { disk, signal, progress } = context;
  const file = new ArrivingFile(path);
  let timeMs = 0;
  let packing: Packer | undefined;
  const pacer = new Pacer({ signal, progress: progress?.('fetching') });
  try {
    await createFile(disk, path, (created) =>
      withMember(server, member, signal, (client) => {
        // The names of overlapping jobs keep the order of their revisions only if the time is that of this request.
        timeMs = Date.now();
        packing = new Packer(file, { ...form, timeMs }, context);
        return streamBackup(client, file.observe(outputTo(created)), pacer, context);
      }),
    ).catch(explainFullScratch);
    file.end();
    const facts = await verifyFetched(path, member, context);
    return { ...facts, file, packing: packing!, member, timeMs };
  } catch (error) {
    await packing?.[Symbol.asyncDispose]();
    throw error;
  }
}

function explainFullScratch(error: unknown): never {
  if (!(error instanceof ToolError) || error.code !== 'io.no-space') throw error;
  throw new ToolError(error.code, `no space is left in ${tmpdir()} for the backup`, { hint: MORE_ROOM_HINT });
}

async function verifyFetched(
  path: string,
  member: HealthyMember,
  { signal, progress }: Context,
): Promise<Pick<Fetched, 'revision' | 'keyCount' | 'damage' | 'kubernetes'>> {
  const report = await verify(path, { isStrict: true, signal, progress: progress?.('verifying') });
  assertAccessible(report);
  const damage = report.findings.find(countsAsDamage);
  const { revision = member.revision, keys: keyCount = 0, kubernetes } = report.facts;
  // A gRPC proxy can send each request of one connection to another member.
  if (!damage && revision < member.revision && member.revision > EMPTY_STORE_REVISION) {
    const message = `${member.endpoint} sent revision ${revision}, but its cluster has reached ${member.revision}`;
    throw new ToolError('backup.unhealthy', message);
  }
  return { revision, keyCount, damage, kubernetes };
}
