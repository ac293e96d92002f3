/** The edits that prepare a database for a new cluster: members, WAL start, target schema and revision bump. */
import { formatId } from '../../../format/ids.ts';
import { encodeConfState, encodeMember } from '../../../format/proto/member-json.ts';
import { plannedConfState, type RestoredCluster } from '../../../datadir/cluster-plan.ts';
import { RESTORE_TERM } from '../../../datadir/start.ts';
import { encodeMark, SCHEDULED_KEY } from '../../../store/mvcc/marks.ts';
import { encodeRevision } from '../../../store/mvcc/record.ts';
import type { Edits } from '../../../store/rewrite.ts';
import { CLUSTER_VERSION, DOWNGRADE } from '../../../store/schema/buckets.ts';
import { editsOf, mergeEdits, planMigration, setRow } from '../../../store/schema/migrate.ts';
import { ORIGIN_KEY } from '../../../store/schema/origin.ts';
import { encodeIndex } from '../../../store/schema/rows.ts';
import type { SchemaState } from '../../../store/schema/state.ts';
import { compareMinor, parseVersion, TRAITS, type Version } from '../../../store/versions.ts';
import type { Bump } from '../bump.ts';
import type { SnapshotFacts } from './source.ts';

export interface EditPlan {
  edits: Edits;
  /** Cluster version of the result, if one is stored. */
  clusterVersion: string | undefined;
}

export function planEdits(
  cluster: RestoredCluster,
  facts: SnapshotFacts,
  options: { target: Version; bump: Bump | undefined; disablesAuth?: boolean | undefined },
): EditPlan {
  const { target, bump } = options;
  const clusterVersion = clusterVersionFor(facts, target);
  const edits = mergeEdits(schemaEdits(facts.version, target), membershipEdits(cluster, target));
  if (bump) {
    const key = Buffer.from(encodeRevision(bump.newRevision, 0)).toString('latin1');
    setRow(edits, 'key', key, new Uint8Array());
    setRow(edits, 'meta', SCHEDULED_KEY, encodeMark(bump.newRevision));
  }
  if (options.disablesAuth && facts.state.isAuthEnabled)
    setRow(edits, 'auth', 'authEnabled', Uint8Array.of(0));
  if (clusterVersion !== undefined) setRow(edits, 'cluster', CLUSTER_VERSION, Buffer.from(clusterVersion));
  if (clusterVersion !== undefined || endsDowngrade(facts.state, target))
    setRow(edits, 'cluster', DOWNGRADE, undefined);
  return { edits, clusterVersion };
}

/** Returns whether an enabled downgrade must be dropped. etcd 3.5 does not start with one, and so cannot cancel it. */
export function endsDowngrade({ downgrade }: SchemaState, target: Version): boolean {
  return downgrade?.isEnabled === true && !TRAITS[target].hasStorageVersion;
}

/**
 * Returns the edits that convert one schema version to another. They exclude the rows that 3.5 added to the 3.4 schema,
 * because the membership edits write those rows.
 */
function schemaEdits(from: Version, to: Version): Edits {
  const [first, last] = [TRAITS[from].supportedAs, TRAITS[to].supportedAs];
  return editsOf(planMigration(parseVersion(first)!, parseVersion(last)!));
}

function membershipEdits({ members }: RestoredCluster, target: Version): Edits {
  const edits: Edits = new Map([
    [
      'members',
      { clear: true, rows: new Map(members.map((member) => [formatId(member.id), encodeMember(member)])) },
    ],
    ['members_removed', { clear: true }],
  ]);
  setRow(edits, 'meta', 'consistent_index', encodeIndex(members.length));
  setRow(edits, 'meta', ORIGIN_KEY, undefined);
  const { storesTerm } = TRAITS[target];
  setRow(edits, 'meta', 'term', storesTerm ? encodeIndex(RESTORE_TERM) : undefined);
  // Store the voters of the new cluster. etcdutl leaves the voters of the old cluster in `confState`.
  setRow(edits, 'meta', 'confState', storesTerm ? encodeConfState(plannedConfState(members)) : undefined);
  return edits;
}

/**
 * Returns the cluster version to store in the restored database. A server refuses to start if the cluster version is
 * higher than the server's own version.
 */
function clusterVersionFor({ state, version }: SnapshotFacts, target: Version): string | undefined {
  const stored = state.clusterVersion === undefined ? undefined : parseVersion(state.clusterVersion);
  const isHigher = stored !== undefined && compareMinor(stored, parseVersion(target)!) > 0;
  return isHigher || version !== target ? `${target}.0` : undefined;
}
