/** Receives and verifies a backup from the first member that has a good one, and zeroes its free pages. */
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MORE_ROOM_HINT } from '../../base/fs/temporary-directory.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { findIncludedKeys } from '../../check/keyring-file.ts';
import type { KubeNeeds } from '../../check/kube-needs.ts';
import { assertAccessible, countsAsDamage } from '../../check/outcome.ts';
import { type CheckOptions, verify } from '../../check/verify.ts';
import type { EndpointOptions } from '../../client/with-client.ts';
import { type Finding, ToolError } from '../../errors.ts';
import { type BackupName } from '../../backups/name.ts';
import type { Context } from '../../context.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { createFile, type NewFile, outputTo } from '../../store/new-file.ts';
import {
  failureOfMember,
  type HealthyMember,
  type MemberChoice,
  withMember,
} from '../../client/member-choice.ts';
import { type PackOptions, Packer, type ReceivedFile } from './packing.ts';
import { streamBackup } from '../../output/capture/fetch.ts';
import { FreePageZeroing } from '../../output/zeroing.ts';
import { hintSteps } from '../../base/text/step.ts';

interface Fetched extends Pick<BackupName, 'timeMs' | 'revision' | 'keyCount' | 'index'> {
  file: ReceivedFile;
  member: HealthyMember;
  /** The first finding of the check, if it is not a note. */
  damage: Finding | undefined;
  kubernetes: KubeNeeds | undefined;
  /** Set if the included EncryptionConfiguration does not decrypt the live objects. The database itself is good. */
  keyFailure: ToolError | undefined;
}

interface FetchRequest extends PackOptions, MemberChoice {
  directory: string;
  warnings: string[];
  /** Stores the bytes of the server, with its free pages. */
  keepsBytes?: boolean | undefined;
}

/** The checks and changes of a received backup. */
type Treatment = Pick<FetchRequest, 'keepsBytes'> & Pick<CheckOptions, 'keyring' | 'keyringLabel'>;

/** Tries the healthy members in order. Returns a damaged backup only if none has a good one. The caller disposes of `packing`. */
export async function fetchFromAny(
  options: EndpointOptions,
  { members, errors, directory, warnings, keepsBytes, ...form }: FetchRequest,
  context: Context,
): Promise<Fetched & { packing: Packer }> {
  const withPacking = (fetched: Fetched): Fetched & { packing: Packer } => ({
    ...fetched,
    packing: new Packer(fetched.file, { ...form, timeMs: fetched.timeMs }, context),
  });
  const keys = findIncludedKeys(form.included);
  const treatment = { keepsBytes, keyring: keys?.keyring, keyringLabel: keys?.label };
  let damaged: Fetched | undefined;
  for (const [index, member] of members.entries()) {
    const { endpoint, alarms } = member;
    const path = join(directory, `backup ${index}`);
    const fetched = await fetchFrom(options, { member, path, ...treatment }, context).catch(failureOfMember);
    if (fetched instanceof ToolError) errors.push(fetched);
    else if (fetched.damage) {
      damaged ??= fetched;
      warnings.push(`the backup of ${endpoint} fails its check: ${fetched.damage.message}`);
    } else {
      warnings.push(...errors.map(({ message }) => `a member was passed over: ${message}`));
      warnings.push(...alarms.map((alarm) => `${endpoint} reports ${alarm}`));
      return withPacking(fetched);
    }
    if (damaged?.file.path !== path) rmSync(path, { force: true });
  }
  if (damaged) return withPacking(damaged);
  const [first] = errors as [ToolError];
  const message = `cannot take a backup: ${errors.map((error) => error.message).join('; ')}`;
  throw new ToolError(first.code, message, { hint: hintSteps(first), cause: first });
}

/** Receives and verifies the backup of one member. A damaged one stays as it came. */
function fetchFrom(
  server: EndpointOptions,
  { member, path, keepsBytes, ...keys }: Treatment & { member: HealthyMember; path: string },
  context: Context,
): Promise<Fetched> {
  const { disk, signal, progress } = context;
  const pacer = new Pacer({ signal, progress: progress?.('fetching') });
  const fill = async (created: NewFile): Promise<Fetched> => {
    let timeMs = 0;
    const { sizeBytes } = await withMember(server, member, signal, (client) => {
      // The names of overlapping jobs keep the order of their revisions only if the time is that of this request.
      timeMs = Date.now();
      return streamBackup(client, outputTo(created), pacer, context);
    });
    const zeroing = keepsBytes ? undefined : new FreePageZeroing();
    const facts = await verifyFetched(path, { member, ...keys, ...zeroing?.checks }, context);
    if (!facts.damage) await zeroing?.run(created, context);
    return { ...facts, file: { path, size: sizeBytes }, member, timeMs };
  };
  return createFile(disk, path, fill).catch(explainFullScratch);
}

function explainFullScratch(error: unknown): never {
  if (!(error instanceof ToolError) || error.code !== 'io.no-space') throw error;
  throw new ToolError(error.code, `no space is left in ${tmpdir()} for the backup`, { hint: MORE_ROOM_HINT });
}

async function verifyFetched(
  path: string,
  { member, ...checks }: CheckOptions & { member: HealthyMember },
  { signal, progress }: Context,
): Promise<Pick<Fetched, 'revision' | 'keyCount' | 'index' | 'damage' | 'kubernetes' | 'keyFailure'>> {
  const report = await verify(path, { ...checks, isStrict: true, signal, progress: progress?.('verifying') });
  assertAccessible(report);
  const keyFindings = report.findings.filter(({ code }) => code === 'kube.encrypted');
  const damage = report.findings.find((finding) => countsAsDamage(finding) && !keyFindings.includes(finding));
  const {
    revision = member.revision,
    keys: keyCount = 0,
    consistentIndex: index = 0,
    kubernetes,
  } = report.facts;
  // A gRPC proxy can send each request of one connection to another member.
  if (!damage && revision < member.revision && member.revision > EMPTY_STORE_REVISION) {
    const message = `${member.endpoint} sent revision ${revision}, but its cluster has reached ${member.revision}`;
    throw new ToolError('backup.unhealthy', message);
  }
  return { revision, keyCount, index, damage, kubernetes, keyFailure: toKeyFailure(keyFindings) };
}

function toKeyFailure(findings: readonly Finding[]): ToolError | undefined {
  if (findings.length === 0) return undefined;
  const problems = findings.map(({ message }) => message).join('; ');
  return new ToolError('kube.encrypted', `the backup is stored, but ${problems}`, {
    hint: "include the file of the API server's --encryption-provider-config, and back up again",
  });
}
