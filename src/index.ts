/** The library API. docs/reference/library.md has the conventions and an example for each main operation. */
export { CODES, CorruptError, RefusedError, ToolError, UnsupportedError, UsageError } from './errors.ts';
export type { ErrorCode, Finding, Severity, Where } from './errors.ts';
export type { DamageOptions, RunOptions } from './library/options.ts';
export type { StoredKey } from './library/stored-key.ts';

export { backup, type BackupOptions, type BackupResult } from './library/functions/backup.ts';
export {
  bundleCreate,
  type BundleCreateOptions,
  type BundleCreateResult,
} from './library/functions/bundle-create.ts';
export { checkV2store, type CheckV2storeResult } from './library/functions/check-v2store.ts';
export { compare, type CompareResult } from './library/functions/compare.ts';
export { convert, type ConvertOptions, type ConvertResult } from './library/functions/convert.ts';
export { defrag, type DefragOptions, type DefragResult } from './library/functions/defrag.ts';
export { diff, type ChangedKey, type DiffOptions } from './library/functions/diff.ts';
export { doctor, type DoctorOptions, type DoctorResult } from './library/functions/doctor.ts';
export { drill, type DrillOptions, type DrillResult } from './library/functions/drill.ts';
export { du, type DuOptions, type DuResult } from './library/functions/du.ts';
export { edit, type EditOptions, type EditResult } from './library/functions/edit.ts';
export { hashkv, type HashkvOptions, type HashkvResult } from './library/functions/hashkv.ts';
export { k8sDeleted, type K8sDeletedOptions } from './library/functions/k8s-deleted.ts';
export {
  k8sExtract,
  type K8sExtractOptions,
  type K8sExtractResult,
} from './library/functions/k8s-extract.ts';
export { k8sGet, type K8sGetOptions, type KubeObject } from './library/functions/k8s-get.ts';
export { kvEvents, type KeyEvent, type KvEventsOptions } from './library/functions/kv-events.ts';
export { kvGet, type KvGetOptions } from './library/functions/kv-get.ts';
export { kvRestore, type KvRestoreOptions, type KvRestoreResult } from './library/functions/kv-restore.ts';
export { migrate, type MigrateOptions, type MigrateResult } from './library/functions/migrate.ts';
export { recover, type RecoverOptions, type RecoverResult } from './library/functions/recover.ts';
export { report, type ReportOptions, type ReportResult } from './library/functions/report.ts';
export { restore, type RestoreOptions, type RestoreResult } from './library/functions/restore.ts';
export { save, type SaveOptions, type SaveResult } from './library/functions/save.ts';
export { status, type StatusResult } from './library/functions/status.ts';
export {
  upgradeCheck,
  type UpgradeCheckOptions,
  type UpgradeCheckResult,
} from './library/functions/upgrade-check.ts';
export { verify, type VerifyOptions, type VerifyResult } from './library/functions/verify.ts';

export type { Facts, Layer, Verdict } from './check/report.ts';
export type { CauseId } from './host/doctor/causes.ts';
export type { Log } from './input/context.ts';
export type { DeletedObject, Incident } from './ops/inspect/k8s/deleted.ts';
export type { RecoveryVerdict } from './recovery/audit/audit.ts';

export { Client, type ClientOptions } from './client/client.ts';
export type { RequestOptions } from './client/attempts.ts';
export { type Watch, WatchCanceledError, type ClientWatchOptions } from './client/watch.ts';
export { decodeEvent, decodeKeyValue, prefixRange } from './client/kv.ts';
export { EVENT_TYPE, type Event, type KeyValue } from './format/proto/mvccpb.ts';
export type { RequestOf, ResponseOf, StreamMethod, UnaryMethod } from './rpc/api.ts';
export { RpcError, STATUS } from './rpc/status.ts';
