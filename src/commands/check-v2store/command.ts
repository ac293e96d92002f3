/** The `check v2store` command. */
import { ToolError } from '../../errors.ts';
import { CHECK_V2STORE_FLAGS, v2storeEntry } from './options.ts';
import type { V2StoreReport } from './check-v2store.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { Flags } from '../../ui/flags.ts';
import { writeOut } from '../../ui/output.ts';
import { choosePrinter } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

const FLAGS = {
  'data-dir': { ...SHARED_FLAGS['data-dir'], isRequired: true },
  ...CHECK_V2STORE_FLAGS,
} as const satisfies Flags;

export const v2store = defineCommand({
  name: 'check v2store',
  summary: 'Check for v2 API data, which prevents etcd 3.6 from starting',
  detail:
    'Reads the .snap file that etcd 3.5 starts from, and the WAL after it. Exits with 1 if there is v2 data.',
  operands: { usage: '<dir>', min: 0, max: 1, flags: ['data-dir'], upstream: 'ignore' },
  flags: FLAGS,
  examples: [
    ['check v2store /var/lib/etcd', 'check a stopped member before an upgrade from 3.5'],
    ['check v2store /var/lib/etcd --wal-dir /wal', 'check a member whose WAL is on a separate disk'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<void> {
  const print = choosePrinter(call);
  const { flags } = call;
  const options = { dataDir: flags['data-dir'], walDir: flags['wal-dir'] };
  const { checkV2Store } = await import('./check-v2store.ts');
  const report = await checkV2Store(options, await call.context());
  const { storePaths, requestCount } = report;
  if (storePaths.length > 0 || requestCount > 0) throw foundError(report, options.dataDir);

  // etcdutl prints the message below regardless of the output format.
  if (call.style.compat || flags['write-out'] === 'simple') {
    writeOut('No custom content found in both v2store and WAL records.\n');
    return;
  }
  print({ entries: [v2storeEntry(report)] });
}

function foundError(
  { snap, storePaths, requestCount, firstRequest }: V2StoreReport,
  dataDir: string,
): ToolError {
  const isInStore = storePaths.length > 0;
  const isInLog = requestCount > 0;
  const text = isInStore
    ? `detected custom ${isInLog ? 'v2 content in both v2store and WAL records' : 'content in v2store'}`
    : 'detected custom v2 content in WAL records';
  const hints: string[] = [];
  if (isInStore)
    hints.push(
      `${snap} holds ${storePaths.join(', ')}: save what is needed with an etcdctl of 3.5, then delete it`,
    );
  if (isInLog) {
    hints.push(
      `the log holds ${requestCount} such requests, the first is ${firstRequest}: a new .snap file puts them out of the way`,
    );
  }
  return new ToolError('v2store.custom-content', text, { where: { file: dataDir }, hint: hints.join('\n') });
}
