/** The options of `check v2store`, and its library function. */
import type { V2StoreReport } from './check-v2store.ts';
import { callFunction } from '../../ui/old-call.ts';
import type { Flags } from '../../ui/flags.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const CHECK_V2STORE_FLAGS = {
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

/** Counts the data of the v2 API in a stopped member. Throws `RefusedError` if etcd runs on it, and `CorruptError`. */
export function checkV2store(
  dataDir: string,
  options: OptionsOf<typeof CHECK_V2STORE_FLAGS> = {},
): Promise<CheckV2storeResult> {
  return callFunction(
    { flags: CHECK_V2STORE_FLAGS, inputs: [dataDir], options },
    async ({ flags }, context) => {
      const { checkV2Store } = await import('./check-v2store.ts');
      return documentOf(v2storeEntry(await checkV2Store({ dataDir, walDir: flags['wal-dir'] }, context)));
    },
  );
}

/** The report of {@link checkV2store}, as `--json` prints it. */
export type CheckV2storeResult = DocumentOf<ReturnType<typeof v2storeEntry>>;

export function v2storeEntry({ snap, storePaths, requestCount }: V2StoreReport) {
  return [
    { json: 'snap', field: 'Snap', column: 'snap', value: snap ?? '' },
    { json: 'storePaths', field: 'Store paths', column: 'store paths', value: storePaths.length },
    { json: 'requests', field: 'Requests', column: 'requests', value: requestCount },
  ] as const satisfies ReportEntry;
}
