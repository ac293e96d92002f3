/** The library API: the functions that the commands call, with their option and result types. */
export { CODES, CorruptError, RefusedError, ToolError, UnsupportedError, UsageError } from './errors.ts';
export type { ErrorCode, Finding, Severity, Where } from './errors.ts';
export { type Advice, adviceText } from './check/advice.ts';
export type { Facts, Layer, VerifyReport, Verdict } from './check/report.ts';
export { plainContext, type Context, type Log } from './input/context.ts';
export type { Cause, CauseId } from './host/doctor/diagnosis.ts';
export { diagnoseHost, type DoctorOptions, type DoctorReport } from './ops/doctor.ts';
export { snapshotStatus, type StatusReport } from './ops/snapshot/status.ts';
export { verifySnapshot, type VerifySnapshotOptions } from './ops/snapshot/verify.ts';
export { hashKV, type HashKVOptions, type HashKVReport } from './ops/inspect/hashkv.ts';
export { compareMembers, type CompareReport } from './ops/inspect/compare.ts';
export { type DuOptions, measureSpace, type SpaceReport } from './ops/inspect/du.ts';
export { type HtmlReport, type HtmlReportOptions, writeHtmlReport } from './ops/report/report.ts';
export { readState, type State, type StateOptions } from './state/state.ts';
export { type EventOptions, type KeyEvent, listEvents } from './ops/inspect/kv/events.ts';
export { type DiffOptions, type DiffReport, diffStates } from './ops/inspect/diff/diff.ts';
export { dumpObjects, type DumpedObject } from './ops/inspect/k8s/dump.ts';
export { extractObjects, type ExtractOptions, type ExtractReport } from './ops/inspect/k8s/extract.ts';
export { checkUpgrade, type UpgradeCheckOptions, type UpgradeReport } from './ops/inspect/upgrade/check.ts';
export {
  defragment,
  type DefragOptions,
  type DefragReport,
  type DefragTarget,
} from './ops/maintenance/defrag.ts';
export { saveSnapshot, type SaveOptions, type SaveReport } from './ops/snapshot/save.ts';
export { fetchSnapshot, type FetchOptions, type FetchReport } from './ops/snapshot/fetch.ts';
export { restoreSnapshot, type RestoreOptions, type RestoreReport } from './ops/snapshot/restore.ts';
export { convert, type ConvertOptions, type ConvertReport } from './ops/maintenance/convert.ts';
export { migrate, type MigrateOptions, type MigrateReport } from './ops/maintenance/migrate.ts';
export { checkV2Store, type V2StoreOptions, type V2StoreReport } from './ops/maintenance/v2store.ts';
export { createBundle, type CreateOptions, type CreateReport } from './ops/bundle/create.ts';
export { takeBackup, type BackupOptions, type BackupReport } from './ops/backup.ts';
export { drill, type DrillOptions, type DrillReport } from './ops/drill.ts';
export { recover, type RecoverOptions } from './ops/recover.ts';
export type { RecoverReport } from './ops/recover-summary.ts';
export type { RecoveryVerdict } from './recovery/audit/audit.ts';
export { verifyAgainstCluster } from './ops/cluster/cluster-match.ts';
export { restoreKeys, type RestoreKeysOptions, type RestoreKeysReport } from './ops/cluster/restore-keys.ts';
export { editDatabase, type OfflineEditOptions, type EditReport } from './ops/maintenance/edit.ts';
export type { Until } from './state/until.ts';
export { Client, type ClientOptions } from './client/client.ts';
export type { RequestOptions } from './client/attempts.ts';
export { type Watch, WatchCanceledError, type ClientWatchOptions } from './client/watch.ts';
export { decodeEvent, decodeKeyValue, prefixRange } from './client/kv.ts';
export { EVENT_TYPE, type Event, type KeyValue } from './format/proto/mvccpb.ts';
export type { RequestOf, ResponseOf, StreamMethod, UnaryMethod } from './rpc/api.ts';
export { RpcError, STATUS } from './rpc/status.ts';
