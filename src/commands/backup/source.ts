/** The source in the name of a backup, which keeps the series of two jobs apart, and the signs of a wrong one. */
import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import type { HealthyMember } from '../../client/member-choice.ts';
import type { EndpointOptions } from '../../client/with-client.ts';
import { isLoopbackUrl } from '../../format/urls.ts';
import { findNewestOfAll, type Series } from '../../backups/catalog.ts';
import { isFall } from '../../backups/falls.ts';
import { formatId } from '../../format/ids.ts';
import { flagText } from '../../ui/flags.ts';
import { parseEndpoint } from '../../client/endpoint.ts';

const HASH_DIGITS = 8;
/** Number of sources with a single backup from which a job is taken to change its source. */
const SINGLE_SOURCES_MIN = 3;

type Endpoints = Pick<EndpointOptions, 'endpoint' | 'fallbacks'>;

/**
 * Returns a hash of the endpoints, whatever their order and scheme. A local endpoint is the same on every host, so the
 * name of the host is added. So is that of a sole member, because its cluster has the id of all others with default URLs.
 */
export function deriveSource(
  { endpoint, fallbacks = [] }: Endpoints,
  soleName: string,
  host = hostname(),
): string {
  const parsed = [endpoint, ...fallbacks].map(parseEndpoint);
  const addresses = parsed.map(({ to }) => ('path' in to ? to.path : `${to.host}:${to.port}`));
  // The authority of a socket is `localhost`.
  const isLocal = parsed.some(({ authority }) => isLoopbackUrl(`http://${authority}`));
  const parts = [...[...new Set(addresses)].sort(), ...(isLocal ? [host, soleName] : [])];
  return createHash('sha256').update(parts.join('\n')).digest('hex').slice(0, HASH_DIGITS);
}

/**
 * Returns the default source. A wipe or a restore can leave one member of several, and a sole member can get peers. The
 * job then continues the series that it had before, or it would not see a fall.
 */
export function chooseDefaultSource(
  server: Endpoints,
  { members, clusterId }: Pick<HealthyMember, 'members' | 'clusterId'>,
  stored: readonly Series[],
): string {
  const names = members.map(({ name }) => name);
  const soleNames = names.length === 1 ? [...names, ''] : ['', ...names];
  const sources = soleNames.map((name) => deriveSource(server, name));
  const known = sources.flatMap((source) => stored.filter((series) => series.source === source));
  const ofCluster = known.filter(({ past }) => past.some((backup) => backup.clusterId === clusterId));
  return findNewestOfAll(ofCluster)?.source ?? known[0]?.source ?? sources[0]!;
}

/** Returns the warnings for the first backup of a source. `all` includes its series. */
export function warnOfNewSeries(series: Series, all: readonly Series[]): string[] {
  const { backups, clusterId, rivals } = series;
  if (backups.length > 1 || rivals.length > 0 || all.length === 1) return [];
  const ofCluster = all.filter((other) => other !== series && other.clusterId === clusterId);
  if (ofCluster.length === 0)
    return [`the other backups here are not of cluster ${formatId(clusterId)}: it may be new or wiped`];
  const warnings: string[] = [];
  const singles = [series, ...ofCluster].filter((other) => other.source && other.backups.length === 1);
  if (singles.length >= SINGLE_SOURCES_MIN)
    warnings.push(
      `${singles.length} sources of this cluster have only one backup each, and no run prunes another source: if they are one job, give it ${flagText('source')} NAME`,
    );
  const before = findNewestOfAll(ofCluster);
  if (before && isFall({ before, after: backups[0]! }))
    warnings.push(`${before.path} has more data: it is of another cluster with this id, or data is lost`);
  return warnings;
}
