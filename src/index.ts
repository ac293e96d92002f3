/** The library API. docs/reference/library.md has the conventions and an example for each main operation. */
export { CODES, CorruptError, RefusedError, ToolError, UnsupportedError, UsageError } from './errors.ts';
export type { ErrorCode, Finding, Severity, Where } from './errors.ts';
export type { DamageOptions, ProgressEvent, RunOptions } from './ui/options.ts';
export type { ConnectionOptions } from './ui/connection-flags.ts';
export type { HostOptions, OptionalHostOptions } from './ui/host-flags.ts';
export type { StoredKey } from './ui/stored-key.ts';

export { backup, type BackupOptions, type BackupResult } from './commands/backup/options.ts';
export {
  bundleCreate,
  type BundleCreateOptions,
  type BundleCreateResult,
} from './commands/bundle/options.ts';
export { checkV2store, type CheckV2storeResult } from './commands/check-v2store/options.ts';
export { compare, type CompareResult } from './commands/compare/options.ts';
export { convert, type ConvertOptions, type ConvertResult } from './commands/convert/options.ts';
export { defrag } from './commands/defrag/command.ts';
export type { DefragOptions, DefragResult } from './commands/defrag/defrag.ts';
export { diff, type ChangedKey, type DiffOptions } from './commands/diff/options.ts';
export { doctor, type DoctorOptions, type DoctorResult } from './commands/doctor/options.ts';
export { drill, type DrillOptions, type DrillResult } from './commands/drill/options.ts';
export { du, type DuOptions, type DuResult } from './commands/du/options.ts';
export { edit, type EditOptions, type EditResult } from './commands/edit/options.ts';
export { hashkv, type HashkvOptions, type HashkvResult } from './commands/hashkv/options.ts';
export { k8sDeleted, type K8sDeletedOptions } from './commands/k8s/deleted-options.ts';
export { k8sExtract, type K8sExtractOptions, type K8sExtractResult } from './commands/k8s/extract-options.ts';
export { k8sGet, type K8sGetOptions, type KubeObject } from './commands/k8s/get-options.ts';
export { kvEvents, type KeyEvent, type KvEventsOptions } from './commands/kv/events-options.ts';
export { kvGet, type KvGetOptions } from './commands/kv/get-options.ts';
export { kvRestore, type KvRestoreOptions, type KvRestoreResult } from './commands/kv-restore/options.ts';
export { migrate, type MigrateOptions, type MigrateResult } from './commands/migrate/options.ts';
export { recover, type RecoverOptions, type RecoverResult } from './commands/recover/options.ts';
export { report, type ReportOptions, type ReportResult } from './commands/report/options.ts';
export { restore, type RestoreOptions, type RestoreResult } from './commands/restore/options.ts';
export { save, type SaveOptions, type SaveResult } from './commands/save/options.ts';
export { status, type StatusResult } from './commands/status/options.ts';
export {
  upgradeCheck,
  type UpgradeCheckOptions,
  type UpgradeCheckResult,
} from './commands/upgrade-check/options.ts';
export { verify, type VerifyOptions, type VerifyResult } from './commands/verify/options.ts';

export type { Facts, Layer, Verdict } from './check/report.ts';
export type { CauseId } from './host/doctor/causes.ts';
export type { Log } from './context.ts';
export type { DeletedObject, Incident } from './commands/k8s/deleted.ts';
export type { RecoveryVerdict } from './recovery/audit/audit.ts';

export { Client, type ClientOptions } from './client/client.ts';
export type { RequestOptions } from './client/attempts.ts';
export { type Watch, WatchCanceledError, type ClientWatchOptions } from './client/watch.ts';
export { decodeEvent, decodeKeyValue, prefixRange } from './client/kv.ts';
export { EVENT_TYPE, type Event, type KeyValue } from './format/proto/mvccpb.ts';
export type { RequestOf, ResponseOf, StreamMethod, UnaryMethod } from './rpc/api.ts';
export { RpcError, STATUS } from './rpc/status.ts';
