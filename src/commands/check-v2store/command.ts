/** The `check v2store` command. */
import { ToolError } from '../../errors.ts';
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { writeOut } from '../../ui/output.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import type { CheckV2storeResult } from './check-v2store.ts';

const FLAGS = {
  'data-dir': { ...SHARED_FLAGS['data-dir'], isRequired: true, isCommandOnly: true },
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const checkV2storeCommand = defineOperation({
  name: 'check v2store',
  summary: 'Check for v2 API data, which prevents etcd 3.6 from starting',
  detail:
    'Reads the .snap file that etcd 3.5 starts from, and the WAL after it. Exits with 1 if there is v2 data.',
  operands: { usage: '<dir>', min: 0, max: 1, flags: ['data-dir'], upstream: 'ignore' },
  flags: FLAGS,
  isInEtcdutl: true,
  examples: [
    ['check v2store /var/lib/etcd', 'check a stopped member before an upgrade from 3.5'],
    ['check v2store /var/lib/etcd --wal-dir /wal', 'check a member whose WAL is on a separate disk'],
  ],
  load: async () => (await import('./check-v2store.ts')).checkV2store,
  inputs: ({ flags }) => [flags['data-dir']],
  status: ({ verdict }) => (verdict === 'ready' ? 'good' : 'failed'),
  async run(call, { perform, print }) {
    const result = await perform();
    // etcdutl prints its message regardless of the output format.
    if (!call.style.compat && chooseFormat(call) !== 'simple') return print(result);
    if (result.verdict !== 'ready') throw foundError(result);
    if (!call.flags.quiet) writeOut('No custom content found in both v2store and WAL records.\n');
    return 'good';
  },
});

/** Finds the data of the v2 API in a stopped member. Throws `RefusedError` if etcd runs on it, and `CorruptError`. */
export const checkV2store = checkV2storeCommand.call;

function foundError({ path, snap, storePaths, requestCount, firstRequest }: CheckV2storeResult): ToolError {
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
  return new ToolError('v2store.custom-content', text, { where: { file: path }, hint: hints });
}
