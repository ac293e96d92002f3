/** `bundle create`: its options and its result. `bundle.ts` writes the archive. */
import type { Context } from '../../context.ts';
import { UsageError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { recordInput } from '../../input/input.ts';
import type { BundleKind } from '../../input/manifest.ts';
import type { Destination } from '../../output/delivery.ts';
import { detectOutputForm } from '../../output/name.ts';
import { type ConnectionOptions, onlyMember, readConnection } from '../../ui/connection-flags.ts';
import { flagText } from '../../ui/flags.ts';
import type { RunOptions, Warned } from '../../ui/options.ts';
import { VERSION } from '../../version.ts';
import { type Container, createBundle } from './bundle.ts';

/** The options of `bundleCreate`. It needs either `output` or `toCommand`. */
export interface BundleCreateOptions extends RunOptions, ConnectionOptions {
  /** Path of the bundle, which must not exist. It ends in `.tar.gz`, `.tgz`, `.tar.zst`, `.tar`, `.db.gz` or `.db.zst`. */
  output?: string | undefined;
  /** Shell command that receives the bundle as a `.tar.gz` on its standard input. */
  toCommand?: string | undefined;
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
  /** Bundles a damaged input, and records the damage in the manifest. */
  acceptLoss?: boolean | undefined;
  /** Records the time in the manifest, so that the output is no longer reproducible. */
  withTime?: boolean | undefined;
}

/** The result of `bundleCreate`. A value of the data is null if the input lacks it, or if it is unreadable. */
export interface BundleCreateResult extends Warned {
  /** The inputs as given. */
  paths: string[];
  /** The server that has sent the database. */
  endpoint: string | null;
  /** Path of the bundle, or `-` for stdout. Null with `toCommand`. */
  output: string | null;
  /** The shell command that has received the bundle. */
  toCommand: string | null;
  /** File format. A `db.gz` or a `db.zst` has only the first part, and no manifest. */
  container: 'tar.gz' | 'tar.zst' | 'tar' | 'db.gz' | 'db.zst';
  /** Kind of content, as the manifest names it. */
  kind: BundleKind;
  /** Schema version, such as `3.6`. */
  storageVersion: string | null;
  /** Cluster version, such as `3.6.0`. */
  clusterVersion: string | null;
  /** Id of the cluster, from the WAL. */
  clusterId: string | null;
  /** Id of the member, from the WAL. */
  memberId: string | null;
  /** Name of the member. */
  name: string | null;
  /** Revision of the database. The WAL may hold later ones. */
  revision: number | null;
  /** Revision of the last compaction, or −1 if there was none. */
  compactRevision: number | null;
  /** Last entry that the database has applied. */
  consistentIndex: number | null;
  /** The hash of the keys, which members compare. */
  hashKv: number | null;
  /** The entries of the WAL. */
  wal: BundledWal | null;
  /** Time at which the state was written. */
  takenAt: string;
  /** All files except the manifest, in the order of the archive. */
  parts: BundledPart[];
  /** The damage that the manifest records. */
  recordedDamage: BundledDamage[];
  /** Size of the bundle. */
  sizeBytes: number;
  /** SHA-256 of the bundle, in hex. */
  sha256: string;
  /** Duration of the call. */
  tookMs: number;
}

/** The range of a bundle's WAL. */
export interface BundledWal {
  /** Index of the first entry. */
  firstIndex: number;
  /** Term of the first entry. */
  firstTerm: number;
  /** Index of the last entry. */
  lastIndex: number;
  /** Term of the last entry. */
  lastTerm: number;
  /** Highest index known to be committed. */
  commitIndex: number;
}

/** A file in a bundle. */
export interface BundledPart {
  /** Name in the archive, such as `member/snap/db`. */
  name: string;
  /** Size of the file. */
  sizeBytes: number;
  /** SHA-256 of the file, in hex. */
  sha256: string;
  /** Size of the tail that was left out after the last complete record of a segment. */
  cutBytes: number | null;
  /** The reason for that cut. */
  cutReason: string | null;
}

/** A fault of a bundled input. */
export interface BundledDamage {
  /** A stable code, such as `backup.digest`. */
  code: string;
  /** The fault in words. */
  message: string;
}

export async function bundleCreate(
  inputs: string | readonly string[] | undefined,
  options: BundleCreateOptions,
  context: Context,
): Promise<BundleCreateResult> {
  const paths = [inputs ?? []].flat();
  for (const path of paths) recordInput(path, options, context);
  const { environment } = context;
  const target = readTarget(options, context);
  // With a path, a variable alone selects no server.
  const isOnline = paths.length === 0 || Boolean(options.endpoints?.length);
  const server = isOnline ? onlyMember(readConnection(options, environment)) : undefined;
  if (paths.length === 0 && server === undefined)
    throw new UsageError('usage.arguments', `give a directory or a file, or ${flagText('endpoints')}`);
  const madeAt = options.withTime ? readTime(environment['SOURCE_DATE_EPOCH']) : undefined;
  const job = { ...options, ...target, paths, server, madeWith: `etcdkit ${VERSION}`, madeAt };
  const { manifest, sizeBytes, sha256, tookMs } = await createBundle(job, context);
  const { clusterId, memberId, log } = manifest;
  return {
    paths,
    endpoint: server?.endpoint ?? null,
    output: options.output ?? null,
    toCommand: options.toCommand ?? null,
    container: target.container,
    kind: manifest.kind,
    storageVersion: manifest.storageVersion ?? null,
    clusterVersion: manifest.clusterVersion ?? null,
    clusterId: clusterId === undefined ? null : formatId(clusterId),
    memberId: memberId === undefined ? null : formatId(memberId),
    name: manifest.memberName ?? null,
    revision: manifest.revision ?? null,
    compactRevision: manifest.compactRevision ?? null,
    consistentIndex: manifest.consistentIndex ?? null,
    hashKv: manifest.hashKv?.hash ?? null,
    wal: log
      ? {
          firstIndex: log.firstIndex,
          firstTerm: log.firstTerm,
          lastIndex: log.lastIndex,
          lastTerm: log.lastTerm,
          commitIndex: log.commit,
        }
      : null,
    takenAt: manifest.takenAt,
    parts: manifest.parts.map(({ cut, ...part }) => ({
      ...part,
      cutBytes: cut?.sizeBytes ?? null,
      cutReason: cut?.reason ?? null,
    })),
    recordedDamage: manifest.damage,
    warnings: manifest.damage.map(({ message }) => `the input is damaged: ${message}`),
    sizeBytes,
    sha256: sha256.toString('hex'),
    tookMs: Math.round(tookMs),
  };
}

/** Parses SOURCE_DATE_EPOCH, in seconds. Returns the current time if it is unset. */
function readTime(epoch: string | undefined): Date {
  if (epoch === undefined || epoch === '') return new Date();
  if (/^\d{1,11}$/.test(epoch)) return new Date(Number(epoch) * 1000);
  throw new UsageError('usage', `SOURCE_DATE_EPOCH is not a number of seconds: ${JSON.stringify(epoch)}`);
}

const CONTAINERS: readonly (readonly [ending: string, container: Container])[] = [
  ['.tar.gz', 'tar.gz'],
  ['.tgz', 'tar.gz'],
  ['.tar.zst', 'tar.zst'],
  ['.tar', 'tar'],
  ['.db.gz', 'db.gz'],
  ['.db.zst', 'db.zst'],
];

function readTarget(
  { output, toCommand: command }: BundleCreateOptions,
  { stdout }: Context,
): { to: Destination; container: Container } {
  if (command !== undefined && output === undefined) return { to: { command }, container: 'tar.gz' };
  if (command !== undefined || output === undefined)
    throw new UsageError(
      'usage.arguments',
      `bundle create takes either ${flagText('output')} or ${flagText('to-command')}`,
    );
  if (stdout && detectOutputForm(output) === 'stdout') return { to: { write: stdout }, container: 'tar.gz' };
  const container = CONTAINERS.find(([ending]) => output.endsWith(ending))?.[1];
  if (container !== undefined) return { to: { file: output }, container };
  const endings = CONTAINERS.map(([ending]) => ending).join(', ');
  throw new UsageError('usage', `${output} has an unknown extension: use one of ${endings}`);
}
