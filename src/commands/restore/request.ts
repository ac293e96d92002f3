/** The options of `restore`, and the request that they are parsed into before any data is opened. */
import type { FollowedFiles } from '../../backups/streams.ts';
import type { Owner } from '../../base/fs/disk.ts';
import type { ShellText } from '../../base/text/shell.ts';
import type { Context } from '../../context.ts';
import { DEFAULT_NAME } from '../../datadir/cluster-plan.ts';
import type { SourceRecord } from '../../datadir/source-record.ts';
import { UsageError } from '../../errors.ts';
import type { HostOptions } from '../../host/find.ts';
import type { Until } from '../../recovery/evidence/until.ts';
import type { Followed } from '../../recovery/followed.ts';
import type { Version } from '../../store/versions.ts';
import { flagText, invalidValue } from '../../ui/flags.ts';
import { readHostOptions } from '../../host/options.ts';
import type { RunOptions } from '../../ui/options.ts';
import { readUntil } from '../../ui/until.ts';
import type { PageLayout } from './write/database.ts';
import type { IncludedOutput } from './write/included.ts';
import type { OldPaths } from './old-members.ts';
import { parseOwner } from './owner.ts';
import type { RestoreTarget } from '../../output/member-target.ts';

/** The options of `restore`. */
export interface RestoreOptions extends RunOptions, HostOptions {
  /** Directory that receives every member, each in `<name>.etcd`. It excludes the options of one member. */
  allMembers?: string | undefined;
  /** Name of the one member to restore. Defaults to `default`. */
  name?: string | undefined;
  /** Data directory of that member, which must be absent or empty. Defaults to `<name>.etcd`. */
  dataDir?: string | undefined;
  /** WAL directory of that member. Defaults to `member/wal` in its data directory. */
  walDir?: string | undefined;
  /** Peer URLs of that member, separated by commas. Defaults to its entries in `initialCluster`. */
  initialAdvertisePeerUrls?: string | undefined;
  /** Members of the new cluster, as `name=url,…`. With `allMembers`, the default is those of the input. */
  initialCluster?: string | undefined;
  /** Token of the new cluster. It is random by default. One member of several adds its data to it, unless `bumpRevision` is set. */
  initialClusterToken?: string | undefined;
  /** Names of the members that do not vote. */
  learner?: readonly string[] | undefined;
  /** The etcd version to write the result for. Defaults to that of the input. */
  targetVersion?: Version | undefined;
  /**
   * Amount to raise the revision by, or `auto`; 0 keeps the revision. The default is `auto` if this run restores the
   * whole cluster, and otherwise 1000000000.
   */
  bumpRevision?: number | string | undefined;
  /** Marks the raised revision as compacted. An amount requires it, and `auto` implies it. */
  markCompacted?: boolean | undefined;
  /** Data directories or backups of the old cluster, whose revisions `auto` exceeds. */
  oldDataDir?: readonly string[] | undefined;
  /** WAL directory of the input, if it is outside its data directory. */
  sourceWalDir?: string | undefined;
  /** The point at which to stop: a revision, a time, `index:N` or `before-delete:KEY`. */
  until?: string | number | Date | undefined;
  /** A backup, a folder or an `s3://` prefix. A compacted point is rebuilt from it, and from the WAL of the input. */
  backups?: string | undefined;
  /** Applies WAL entries that are not known to be committed. */
  keepTail?: boolean | undefined;
  /** Applies the WAL even if it belongs to another cluster. */
  ignoreClusterId?: boolean | undefined;
  /** Restores what is left, even if data is lost or may be lost. */
  acceptLoss?: boolean | undefined;
  /** Accepts a file whose SHA-256 is missing or wrong. */
  skipHashCheck?: boolean | undefined;
  /** Copies the pages unchanged instead of packing them. */
  preserveLayout?: boolean | undefined;
  /** Checks only the SHA-256 and the meta pages. It needs `preserveLayout`. */
  quick?: boolean | undefined;
  /** Owner of the created files, as `uid:gid` or a name. Defaults to that of the old data or the directory. */
  owner?: string | undefined;
  /** Runs all checks without creating the target. */
  dryRun?: boolean | undefined;
}

/** The facts that only a command line has. */
export interface RestoreCommandLine {
  /** Whether the defaults of etcdutl apply. The host is then ignored. */
  isCompatible: boolean;
  /** A flag of etcdutl that is only logged. */
  initialMemoryMapSizeBytes: number | undefined;
  /** Returns the command line, for a hint that adds a flag to it. */
  repeat(): ShellText;
}

/** The settings that only a command passes: `restore` itself, or one that is built from it. */
export interface RestoreCaller extends Partial<RestoreCommandLine> {
  /** Whether the result is only tried out. The host is then ignored, and authentication is off. Users and roles are kept. */
  isTrial?: boolean;
  /** Whether the input was chosen in a folder. */
  isOfFolder?: boolean;
  /** The series to use, of a destination of `backup --follow`. */
  destination?: FollowedFiles | undefined;
  /** Receives the time of the state of such a destination. */
  onFollowed?: (followed: { timeMs: number }) => void;
  /** The default version is that of the input, but at most this one. etcd upgrades older data itself. */
  versionMax?: Version | undefined;
  /** Set by `member restore`, which knows the host and gives the advice itself. */
  forMember?: {
    /** The data that the result replaces. */
    old: OldPaths | undefined;
    /** The highest revision of each other old member that has a receipt, if that gives one. */
    stoppedRevisions: ReadonlyArray<number | undefined>;
    onSource(facts: { source: SourceRecord; isAuthEnabled: boolean }): void;
  };
  /** Receives the files that the input includes. */
  onIncluded?: (files: IncludedOutput['files']) => void;
}

type TargetOption = 'allMembers' | 'name' | 'dataDir' | 'walDir' | 'initialAdvertisePeerUrls';
type ParsedOption =
  | TargetOption
  | 'bumpRevision'
  | 'markCompacted'
  | 'preserveLayout'
  | 'quick'
  | 'until'
  | 'owner';

/** The options after parsing, and the settings that follow from the host. */
export interface RestoreRequest extends Omit<RestoreOptions, ParsedOption | keyof RunOptions>, RestoreCaller {
  target: RestoreTarget;
  bump?: number | 'auto' | undefined;
  /** Undefined selects the layout by the input. */
  layout?: PageLayout | undefined;
  until?: Until | undefined;
  /** The backup to which the WAL of the input is applied, because the input has compacted `until`. */
  base?: string | undefined;
  /** The state of the input, if that is a destination of `backup --follow`. */
  followed?: Followed | undefined;
  owner?: Owner | undefined;
  /** The installations of this host, for the revision and the next steps. */
  services?: readonly HostService[] | undefined;
  /** Leaves the members out of the result, because the caller uses only the database. */
  isDatabaseOnly?: boolean;
  /** Directory below which the included files of a bundle are unpacked. Without it, they are left out. */
  includedFolder?: string | undefined;
  /** That directory with the files, once the input is open. */
  included?: IncludedOutput | undefined;
  /** The input as it was given. */
  operand?: string | undefined;
  /** Resolves a host name in a peer URL. Defaults to the system resolver. */
  resolve?: (host: string) => Promise<string>;
}

/** An etcd of the host on which the restore runs. */
export interface HostService {
  /** The value of `--installation` that selects it. */
  selector: string;
  /** The flags with which a `member` command finds it. */
  flags: readonly ShellText[];
  /** Whether the `member` commands can stop and start it. */
  isManaged: boolean;
  /** Whether `member restore` works for it. */
  canRestoreMember?: boolean;
  name: string;
  /** The advertised peer URLs, if the settings have any. */
  peerUrls?: readonly string[] | undefined;
  /** Its `quota-backend-bytes`, if that is set. A negative value disables the quota. */
  quotaBytes?: number | undefined;
  dataDir: string;
  /** The user of etcd, unless that is root or unknown. */
  owner?: Owner | undefined;
  /** Set if the WAL has a directory of its own. */
  walDir: string | undefined;
  /** The version that it starts, if that is known. */
  version?: Version | undefined;
}

/** Parses the options. Throws `usage` if a value is invalid, or if they contradict each other. */
export function readRequest(
  options: RestoreOptions,
  caller: RestoreCaller | undefined,
  { notice, environment }: Context,
): RestoreRequest {
  return {
    ...options,
    ...caller,
    ...readHostOptions(options, environment),
    until: readUntil(options, notice),
    // etcdutl takes no peer URL from the list of members.
    target: readTarget(caller?.isCompatible ? { ...options, initialCluster: undefined } : options),
    layout: readLayout(options),
    bump: readBump(options),
    owner: options.owner === undefined ? undefined : parseOwner(options.owner),
  };
}

function readTarget(options: RestoreOptions): RestoreTarget {
  const { allMembers, name, dataDir, walDir, initialAdvertisePeerUrls: peerUrls } = options;
  if (allMembers === undefined) {
    const start = `${name ?? DEFAULT_NAME}=`;
    const entries = options.initialCluster?.split(',') ?? [];
    const listed = entries.flatMap((entry) => (entry.startsWith(start) ? entry.slice(start.length) : []));
    return { name, dataDir, walDir, peerUrls: peerUrls ?? (listed.join(',') || undefined) };
  }
  const memberFlags = {
    name,
    'data-dir': dataDir,
    'wal-dir': walDir,
    'initial-advertise-peer-urls': peerUrls,
  };
  const [flag] = Object.entries(memberFlags).find(([, value]) => value !== undefined) ?? [];
  if (flag === undefined) return { allMembers };
  throw new UsageError(
    'usage',
    `--all-members cannot be combined with --${flag}: it restores every member to a directory of its own`,
  );
}

function readLayout({ preserveLayout, quick }: RestoreOptions): PageLayout | undefined {
  if (preserveLayout) return quick ? 'quick' : 'preserved';
  if (!quick) return undefined;
  throw new UsageError('usage', `${flagText('quick')} needs ${flagText('preserve-layout')}`);
}

/** A computed bump is always marked compacted. A number needs the option for that, as in etcdutl. */
function readBump({ bumpRevision, markCompacted, oldDataDir = [] }: RestoreOptions): RestoreRequest['bump'] {
  const bump = bumpRevision === undefined ? undefined : readAmount(String(bumpRevision));
  const isComputed = bump === 'auto' || (bump !== 0 && oldDataDir.length > 0);
  const isMarked = markCompacted ?? isComputed;
  if (isMarked === (isComputed || Boolean(bump))) return bump;
  throw new UsageError(
    'usage.arguments',
    `${flagText('bump-revision')} and ${flagText('mark-compacted')} go together`,
    { upstream: '--mark-compacted required if --revision-bump > 0' },
  );
}

function readAmount(text: string): number | 'auto' {
  if (text === 'auto') return text;
  const name = 'bump-revision';
  const words = (native: string, why: string): UsageError =>
    invalidValue(flagText(name), text, {
      native,
      go: `strconv.ParseUint: parsing ${JSON.stringify(text)}: ${why}`,
    });
  if (!/^\d+$/.test(text)) throw words('is neither a whole number nor auto', 'invalid syntax');
  const amount = Number(text);
  if (!Number.isSafeInteger(amount))
    throw words('is beyond any revision etcd can count to', 'value out of range');
  return amount;
}
