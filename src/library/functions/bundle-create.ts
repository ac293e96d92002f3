/** The options of `bundle create`, and its library function. */
import { UsageError } from '../../errors.ts';
import type { Context } from '../../input/context.ts';
import type { Container, CreateReport } from '../../ops/bundle/create.ts';
import type { Destination } from '../../ops/bundle/delivery.ts';
import { formOf } from '../../ops/output-name.ts';
import { VERSION } from '../../ops/version.ts';
import { callFunction } from '../call.ts';
import { askedServer } from '../connection-flags.ts';
import { type FlagCall, type Flags, flagText } from '../flags.ts';
import type { OptionsOf } from '../options.ts';
import type { Plain } from '../plain.ts';
import { CONNECTION_FLAGS, SHARED_FLAGS } from '../shared-flags.ts';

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
): Promise<Plain<CreateReport>> {
  const paths = [inputs].flat();
  return callFunction({ flags: BUNDLE_CREATE_FLAGS, inputs: paths, options }, (call, context) =>
    runBundleCreate(paths, call, context),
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
    paths.length === 0 || flags.endpoints.length > 0 ? askedServer(flags, environment) : undefined;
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
  const { createBundle } = await import('../../ops/bundle/create.ts');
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
