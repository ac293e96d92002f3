/** The library API. docs/reference/library.md has the conventions and an example for each main operation. */
export { CODES, CorruptError, RefusedError, ToolError, UnsupportedError, UsageError } from './errors.ts';
export type { KubeNeeds, NodeVersion } from './check/kube-needs.ts';
export type { NeededKey } from './check/kube-tally.ts';
export type { ErrorCode, Finding, Severity, Where } from './errors.ts';
export type { DamageOptions, ProgressEvent, RunOptions } from './ui/options.ts';
export type { ConnectionOptions } from './ui/connection-flags.ts';
export type { HostOptions } from './host/find.ts';
export type { OptionalHostOptions } from './host/options.ts';

export { backup } from './commands/backup/command.ts';
export type { BackupOptions } from './commands/backup/backup.ts';
export type { FollowStatus } from './commands/backup/follow/types.ts';
export type { BackupResult } from './commands/backup/take.ts';
export { backupLs } from './commands/backup/ls-command.ts';
export type { BackupLsOptions, BackupLsResult } from './commands/backup/list.ts';
export type { ListedPieces } from './commands/backup/listed-pieces.ts';
export type { ListedFall, ListedSeries, ListedSeriesBackup } from './commands/backup/listed-series.ts';
export { backupPrune } from './commands/backup/prune-command.ts';
export type { BackupPruneOptions, BackupPrunePlan, BackupPruneResult } from './commands/backup/prune.ts';
export type { LeftOutPath } from './commands/backup/included.ts';
export type { KeepReason, RetentionRules } from './backups/retention.ts';
export type { BackupMark } from './backups/name.ts';
export { bundleCreate } from './commands/bundle/command.ts';
export type { BundleCreateOptions, BundleCreateResult } from './commands/bundle/create.ts';
export { checkDisk } from './commands/check-disk/command.ts';
export type { CheckDiskOptions, CheckDiskResult } from './commands/check-disk/check-disk.ts';
export { checkV2store } from './commands/check-v2store/command.ts';
export type { CheckV2storeOptions, CheckV2storeResult } from './commands/check-v2store/check-v2store.ts';
export { compare } from './commands/compare/command.ts';
export type { CompareOptions } from './commands/compare/compare.ts';
export type { ComparedInput, CompareResult } from './commands/compare/result.ts';
export { convert } from './commands/convert/command.ts';
export type { ConvertOptions, ConvertResult } from './commands/convert/convert.ts';
export { defrag } from './commands/defrag/command.ts';
export type { DefragOptions, DefragResult } from './commands/defrag/defrag.ts';
export { doctor } from './commands/doctor/command.ts';
export type { DoctorOptions, DoctorResult } from './commands/doctor/types.ts';
export { diff } from './commands/diff/command.ts';
export type { DiffAuthChange } from './inspect/diff/auth.ts';
export type { DiffOptions } from './commands/diff/diff.ts';
export type { DiffGroup, DiffItem, DiffResult, DiffSide, DiffVersion } from './commands/diff/result.ts';
export { drill } from './commands/drill/command.ts';
export type { DrillOptions, DrillResult } from './commands/drill/drill.ts';
export { du } from './commands/du/command.ts';
export type { DuOptions, DuResult } from './commands/du/du.ts';
export { edit } from './commands/edit/command.ts';
export type { EditOptions, EditResult } from './commands/edit/edit.ts';
export { hashkv } from './commands/hashkv/command.ts';
export type { HashkvOptions, HashkvResult } from './commands/hashkv/hashkv.ts';
export { kvRestore } from './commands/kv-restore/command.ts';
export type { KvRestoreOptions, KvRestorePreview, KvRestoreResult } from './commands/kv-restore/types.ts';
export { memberInstall } from './commands/member/install-command.ts';
export { memberReplace } from './commands/member/replace-command.ts';
export { memberRestore } from './commands/member/restore-command.ts';
export { memberStart } from './commands/member/start-command.ts';
export { memberStop } from './commands/member/stop-command.ts';
export type {
  MemberControlPlan,
  MemberInstallOptions,
  MemberInstallResult,
  MemberReplaceOptions,
  MemberReplacePlan,
  MemberReplaceResult,
  MemberRestoreOptions,
  MemberRestorePlan,
  MemberRestoreResult,
  MemberStartOptions,
  MemberStartResult,
  MemberStep,
  MemberStopOptions,
  MemberStopResult,
} from './commands/member/types.ts';
export { k8sDeleted } from './commands/k8s/deleted-command.ts';
export type { K8sDeletedOptions, K8sDeletedResult } from './commands/k8s/deleted.ts';
export { k8sDiff } from './commands/k8s/diff-command.ts';
export type { K8sDiffOptions, K8sDiffResult } from './commands/k8s/diff.ts';
export type { ObjectChange } from './commands/k8s/object-change.ts';
export { k8sExtract } from './commands/k8s/extract-command.ts';
export type { K8sExtractOptions, K8sExtractResult } from './commands/k8s/extract.ts';
export { k8sGet } from './commands/k8s/get-command.ts';
export type { K8sGetItem, K8sGetOptions } from './commands/k8s/get.ts';
export type { DeletedObject, Incident } from './commands/k8s/incidents.ts';
export type { LostPart } from './commands/k8s/differences.ts';
export type { RangeDeletion } from './commands/k8s/range-deletions.ts';
export { k8sServe, type K8sServer } from './commands/k8s/serve-command.ts';
export type { K8sServeOptions } from './commands/k8s/serve.ts';
export { type KeyEvent, kvEvents } from './commands/kv/events-command.ts';
export type { KvEventsOptions } from './commands/kv/events.ts';
export { kvGet } from './commands/kv/get-command.ts';
export type { KvGetOptions } from './commands/kv/get.ts';
export { kvHistory } from './commands/kv/history-command.ts';
export type { KvHistoryItem, KvHistoryOptions } from './commands/kv/history.ts';
export { kvLs } from './commands/kv/ls-command.ts';
export type { KvLsItem, KvLsOptions } from './commands/kv/ls.ts';
export { open } from './commands/kv/open.ts';
export type { KeyReader, KeySelection, OpenOptions } from './commands/kv/reader.ts';
export type { StoredKey } from './inspect/keys/stored-key.ts';
export type { BinaryChange, ValueChangeJson } from './ui/value-change-json.ts';
export { migrate } from './commands/migrate/command.ts';
export type { MigrateOptions, MigrateResult } from './commands/migrate/migrate.ts';
export { recover } from './commands/recover/command.ts';
export type { RecoverOptions, RecoverResult } from './commands/recover/recover.ts';
export { report } from './commands/report/command.ts';
export type { ReportOptions, ReportResult } from './commands/report/report.ts';
export { restore } from './commands/restore/command.ts';
export type { RestoreOptions } from './commands/restore/request.ts';
export type { RestoreResult } from './commands/restore/result.ts';
export { save } from './commands/save/command.ts';
export type { SaveOptions, SaveResult } from './commands/save/types.ts';
export { status } from './commands/status/command.ts';
export type { StatusOptions, StatusResult } from './commands/status/status.ts';
export { upgradeCheck } from './commands/upgrade-check/command.ts';
export type {
  UpgradeCheckOptions,
  UpgradeCheckResult,
  UpgradeMember,
} from './commands/upgrade-check/types.ts';
export { verify } from './commands/verify/command.ts';
export type { VerifiedInput, VerifyResult } from './commands/verify/result.ts';
export type { InputVerdict } from './check/outcome.ts';
export type { VerifiedSeries } from './commands/verify/series-row.ts';
export type { VerifiedPieces } from './commands/verify/verified-pieces.ts';
export type { VerifyOptions } from './commands/verify/verify-series.ts';

export type { Layer } from './check/report.ts';
export type { ConfStateJson } from './ui/raft-json.ts';
export type { CauseId } from './host/doctor/causes.ts';
export type { Log } from './context.ts';

export { alarmLs } from './commands/alarm/ls-command.ts';
export type { AlarmLsItem } from './commands/alarm/ls.ts';
export { authLs } from './commands/auth/ls-command.ts';
export type { AuthLsOptions, AuthLsResult } from './commands/auth/ls.ts';
export { dbBuckets, type DbBucketsItem } from './commands/db/buckets-command.ts';
export { dbHash } from './commands/db/hash-command.ts';
export type { DbHashResult } from './commands/db/hash.ts';
export { dbInfo } from './commands/db/info-command.ts';
export type { DbInfoResult } from './commands/db/info.ts';
export { dbIterateBucket, type DbIterateBucketItem } from './commands/db/iterate-bucket-command.ts';
export type { DbIterateBucketOptions } from './commands/db/iterate-bucket.ts';
export { dbPage } from './commands/db/page-command.ts';
export type { DbPageItem } from './commands/db/page-item.ts';
export type { DbPageOptions } from './commands/db/page.ts';
export { dbPages } from './commands/db/pages-command.ts';
export type { DbPagesItem } from './commands/db/pages.ts';
export type { DbOptions } from './commands/db/options.ts';
export { leaseLs } from './commands/lease/ls-command.ts';
export type { LeaseLsItem, LeaseLsOptions } from './commands/lease/ls.ts';
export { memberLs } from './commands/member/ls-command.ts';
export type { MemberLsItem } from './commands/member/ls.ts';
export { metaLs } from './commands/meta/ls-command.ts';
export type { MetaLsItem } from './commands/meta/ls.ts';
export type { SchemaOptions } from './ui/state-options.ts';
export { serve } from './commands/serve/command.ts';
export type { ServeOptions, Server } from './commands/serve/serve.ts';
export { snapDump } from './commands/snap/dump-command.ts';
export type { SnapDumpOptions, SnapDumpResult } from './commands/snap/dump.ts';
export { walDump } from './commands/wal/dump-command.ts';
export type { WalDumpOptions } from './commands/wal/dump.ts';
export { walLs } from './commands/wal/ls-command.ts';
export type { WalLsOptions, WalLsResult } from './commands/wal/ls.ts';
export type { WalDumpItem } from './commands/wal/records-print.ts';

export { Client, type ClientOptions } from './client/client.ts';
export type { RequestOptions } from './client/attempts.ts';
export { type Watch, WatchCanceledError, type ClientWatchOptions } from './client/watch.ts';
export { decodeEvent, decodeKeyValue, prefixRange } from './client/kv.ts';
export { EVENT_TYPE, type Event, type KeyValue } from './format/proto/mvccpb.ts';
export type { RequestOf, ResponseOf, StreamMethod, UnaryMethod } from './rpc/api.ts';
export { RpcError, STATUS } from './rpc/status.ts';
