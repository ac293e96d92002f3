/** The options of `bundle create`, and its library function. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import { UsageError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import type { Context } from '../../context.ts';
import type { Container, CreateReport } from './bundle.ts';
import type { Destination } from '../../output/delivery.ts';
import { formOf } from '../../output/name.ts';
import { VERSION } from '../../version.ts';
import { callFunction } from '../../ui/old-call.ts';
import { askedCluster, onlyMember } from '../../ui/connection-flags.ts';
import { type FlagCall, type Flags, flagText } from '../../ui/flags.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry } from '../../ui/report-entry.ts';
import { CONNECTION_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const BUNDLE_CREATE_FLAGS = {
  output: {
    kind: 'text',
    short: 'o',
    writes: 'archive',
    text: 'Write the bundle to this new file, or to stdout with -',
  },
  'to-command': {
    kind: 'text',
    text: 'Pipe the bundle to this shell command (age, gpg, a cloud CLI)',
  },
  'wal-dir': SHARED_FLAGS['wal-dir'],
  ...CONNECTION_FLAGS,
  'accept-loss': {
    kind: 'boolean',
    text: 'Bundle a damaged input and record the findings in the manifest',
  },
  'with-time': {
    kind: 'boolean',
    text: 'Record the time (or SOURCE_DATE_EPOCH) in the manifest; output then varies',
  },
} as const satisfies Flags;

/** The options of {@link bundleCreate}. */
export type BundleCreateOptions = OptionsOf<typeof BUNDLE_CREATE_FLAGS>;

/** Puts a member or a backup into one file with a manifest. Throws `restore.target-exists`, and `CorruptError` unless `acceptLoss` is set. */
export function bundleCreate(
  inputs: string | readonly string[],
  options: BundleCreateOptions,
): Promise<BundleCreateResult> {
  const paths = [inputs].flat();
  return callFunction({ flags: BUNDLE_CREATE_FLAGS, inputs: paths, options }, async (call, context) =>
    documentOf(
      bundleEntry(
        await runBundleCreate(paths, call, context),
        call.flags.output ?? call.flags['to-command']!,
      ),
    ),
  );
}

export async function runBundleCreate(
  paths: readonly string[],
  call: FlagCall<typeof BUNDLE_CREATE_FLAGS>,
  context: Context,
): Promise<CreateReport> {
  const { flags, environment } = call;
  const target = readTarget(call, context);
  // If a path is given without --endpoints, no server is contacted, even if ETCDCTL_ENDPOINTS is set.
  const server =
    paths.length === 0 || flags.endpoints.length > 0
      ? onlyMember(askedCluster(flags, environment))
      : undefined;
  if (paths.length === 0 && server === undefined)
    throw new UsageError('usage.arguments', `give a directory or a file, or ${flagText('endpoints')}`);
  const options = {
    ...target,
    paths,
    server,
    walDir: flags['wal-dir'],
    acceptsLoss: flags['accept-loss'],
    madeWith: `etcdkit ${VERSION}`,
    madeAt: flags['with-time'] ? timeOf(environment['SOURCE_DATE_EPOCH']) : undefined,
  };
  const { createBundle } = await import('./bundle.ts');
  return await createBundle(options, context);
}

/** Parses SOURCE_DATE_EPOCH, in seconds. Returns the current time if it is unset. */
function timeOf(epoch: string | undefined): Date {
  if (epoch === undefined || epoch === '') return new Date();
  if (/^\d{1,11}$/.test(epoch)) return new Date(Number(epoch) * 1000);
  throw new UsageError('usage', `SOURCE_DATE_EPOCH is not a number of seconds: ${JSON.stringify(epoch)}`);
}

const CONTAINERS: readonly (readonly [ending: string, container: Container])[] = [
  ['.tar.gz', 'tar.gz'],
  ['.tgz', 'tar.gz'],
  ['.tar', 'tar'],
  ['.db.gz', 'db.gz'],
];

function readTarget(
  { flags }: FlagCall<typeof BUNDLE_CREATE_FLAGS>,
  { stdout }: Context,
): { to: Destination; container: Container } {
  const { output, 'to-command': command } = flags;
  if (command !== undefined && output === undefined) return { to: { command }, container: 'tar.gz' };
  if (command !== undefined || output === undefined)
    throw new UsageError(
      'usage.arguments',
      `bundle create takes either ${flagText('output')} or ${flagText('to-command')}`,
    );
  if (stdout && formOf(output) === 'stdout') return { to: { write: stdout }, container: 'tar.gz' };
  const container = CONTAINERS.find(([ending]) => output.endsWith(ending))?.[1];
  if (container !== undefined) return { to: { file: output }, container };
  const endings = CONTAINERS.map(([ending]) => ending).join(', ');
  throw new UsageError('usage', `${output} has an unknown extension: use one of ${endings}`);
}

/** The report of {@link bundleCreate}, as `--json` prints it. */
export type BundleCreateResult = DocumentOf<ReturnType<typeof bundleEntry>>;

export function bundleEntry(report: CreateReport, output: string) {
  const { source, manifest, container, sizeBytes, sha256 } = report;
  const { kind, clusterId, memberId, hashKv, log, parts, damage } = manifest;
  const idOf = (id: bigint | undefined): string => (id === undefined ? '' : formatId(id));
  return [
    { json: 'path', field: 'Path', column: 'path', value: source },
    { json: 'output', field: 'Output', column: 'output', value: output },
    { json: 'container', field: 'Container', value: container },
    { json: 'kind', field: 'Kind', column: 'kind', value: kind },
    { json: 'storageVersion', field: 'Storage version', value: manifest.storageVersion ?? '' },
    { json: 'clusterVersion', field: 'Cluster version', value: manifest.clusterVersion ?? '' },
    { json: 'clusterId', field: 'Cluster', value: idOf(clusterId) },
    { json: 'memberId', field: 'Member', value: idOf(memberId) },
    { json: 'memberName', field: 'Name', value: manifest.memberName ?? '' },
    { json: 'revision', field: 'Revision', column: 'revision', value: manifest.revision ?? null },
    { json: 'compactRevision', field: 'Compacted', value: manifest.compactRevision ?? null },
    { json: 'consistentIndex', field: 'Applied index', value: manifest.consistentIndex ?? null },
    { json: 'hashKv', field: 'HashKV', column: 'hashkv', value: hashKv?.hash ?? null },
    { json: 'log', value: log ? { ...log } : null },
    { json: 'takenAt', field: 'Taken at', value: manifest.takenAt },
    {
      json: 'parts',
      value: parts.map(({ name, sizeBytes: size, sha256, cut }) => ({
        name,
        size,
        sha256,
        cut: cut && { ...cut },
      })),
    },
    { field: 'Parts', column: 'parts', value: parts.length },
    { json: 'damage', value: damage.map((one) => ({ ...one })) },
    { field: 'Damage', value: damage.length },
    { json: 'size', field: 'Size', column: 'size', value: sizeBytes, cell: humanizeBytes(sizeBytes) },
    { json: 'sha256', field: 'SHA-256', value: sha256.toString('hex') },
    { json: 'tookMs', field: 'Took ms', value: Math.round(report.tookMs) },
  ] as const satisfies ReportEntry;
}
