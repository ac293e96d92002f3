/** The library API. docs/library.md has the conventions and an example for each main operation. */
export { CODES, CorruptError, RefusedError, ToolError, UnsupportedError, UsageError } from './errors.ts';
export type { ErrorCode, Finding, Severity, Where } from './errors.ts';
export type {
  CallContext,
  DamageOptions,
  Duration,
  CommonOptions,
  MemberOptions,
  Point,
  PointOptions,
  ConnectOptions,
} from './library/options.ts';
export {
  checkUpgrade,
  checkV2Store,
  compareMembers,
  diagnoseHost,
  type DoctorOptions,
  hashKV,
  type HashKVOptions,
  snapshotStatus,
  type UpgradeOptions,
  type VerifySnapshotOptions,
  verifySnapshot,
} from './library/checks.ts';
export {
  type BackupOptions,
  type BundleOptions,
  createBundle,
  drill,
  type DrillOptions,
  recover,
  type RecoverOptions,
  type RecoveryPointOptions,
  type RestoreOptions,
  restoreSnapshot,
  type SaveOptions,
  saveSnapshot,
  takeBackup,
} from './library/backups.ts';
export {
  convert,
  type ConvertOptions,
  type DefragOptions,
  defragment,
  editDatabase,
  type EditDatabaseOptions,
  migrate,
  type MigrateOptions,
  restoreKeys,
  type RestoreKeysOptions,
} from './library/maintenance.ts';
export {
  type DeletionsOptions,
  type DiffOptions,
  diffStates,
  type EventsOptions,
  extractObjects,
  type ExtractOptions,
  getKeys,
  getObjects,
  type KeyDifference,
  type KeyEvent,
  type GetKeysOptions,
  type KubeOptions,
  listDeletions,
  listEvents,
  measureSpace,
  type KubeObject,
  type ObjectOptions,
  type ReportOptions,
  type SpaceOptions,
  type StoredKey,
  writeHtmlReport,
} from './library/reading.ts';

export { type Advice, adviceText } from './check/advice.ts';
export type { Facts, Layer, VerifyReport, Verdict } from './check/report.ts';
export type { Cause, CauseId } from './host/doctor/diagnosis.ts';
export { type Log, plainContext } from './input/context.ts';
export type { BackupReport } from './ops/backup.ts';
export type { CreateReport } from './ops/bundle/create.ts';
export type { RestoreKeysReport } from './ops/cluster/restore-keys.ts';
export type { DoctorReport } from './ops/doctor.ts';
export type { DrillReport } from './ops/drill.ts';
export type { CompareReport } from './ops/inspect/compare.ts';
export type { SpaceReport } from './ops/inspect/du.ts';
export type { HashKVReport } from './ops/inspect/hashkv.ts';
export type { DeletedObject, Incident } from './ops/inspect/k8s/deleted.ts';
export type { ExtractReport } from './ops/inspect/k8s/extract.ts';
export type { UpgradeReport } from './ops/inspect/upgrade/check.ts';
export type { ConvertReport } from './ops/maintenance/convert.ts';
export type { DefragReport } from './ops/maintenance/defrag.ts';
export type { EditReport } from './ops/maintenance/edit.ts';
export type { MigrateReport } from './ops/maintenance/migrate.ts';
export type { V2StoreReport } from './ops/maintenance/v2store.ts';
export type { RecoverReport } from './ops/recover-summary.ts';
export type { HtmlReport } from './ops/report/report.ts';
export type { FetchReport } from './ops/snapshot/fetch.ts';
export type { RestoreReport } from './ops/snapshot/restore/report.ts';
export type { SaveReport } from './ops/snapshot/save.ts';
export type { StatusReport } from './ops/snapshot/status.ts';
export type { RecoveryVerdict } from './recovery/audit/audit.ts';

export { Client, type ClientOptions } from './client/client.ts';
export type { RequestOptions } from './client/attempts.ts';
export { type Watch, WatchCanceledError, type ClientWatchOptions } from './client/watch.ts';
export { decodeEvent, decodeKeyValue, prefixRange } from './client/kv.ts';
export { EVENT_TYPE, type Event, type KeyValue } from './format/proto/mvccpb.ts';
export type { RequestOf, ResponseOf, StreamMethod, UnaryMethod } from './rpc/api.ts';
export { RpcError, STATUS } from './rpc/status.ts';
