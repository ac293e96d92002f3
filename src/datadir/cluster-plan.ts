/**
 * Plans a new cluster for a restore or a first start: parses names and peer URLs, and derives the ids. Invalid
 * configurations are rejected in the same order and with the same messages as in etcdutl and etcd. Source: etcd v3.6
 * server/config/config.go, client/pkg/types, pkg/netutil.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { compareBytes } from '../base/bytes/order.ts';
import { UsageError } from '../errors.ts';
import { clusterId, isMemberCalled, memberId } from '../format/ids.ts';
import type { Member } from '../format/proto/member-json.ts';
import type { ConfState } from '../format/proto/raftpb.ts';
import { parseUrls } from '../format/urls.ts';

export const DEFAULT_NAME = 'default';
export const DEFAULT_CLUSTER = 'default=http://localhost:2380';
export const DEFAULT_TOKEN = 'etcd-cluster';
export const DEFAULT_PEER_URLS = 'http://localhost:2380';

export interface ClusterOptions {
  /** `name=url,name=url,…` */
  initialCluster: string;
  token: string;
  /** The member whose data directory is written. If undefined, a data directory is written for every member. */
  local: { name: string; peerUrls: string } | undefined;
  /** Names, ids or peer URLs of the non-voting members. */
  learners: readonly string[];
  /** Resolves a host name. It is called only if the advertised URLs differ as text from those in `initialCluster`. */
  resolve?: ((host: string) => Promise<string>) | undefined;
}

export interface RestoredCluster {
  id: bigint;
  /** All members of the cluster, sorted by id. */
  members: Member[];
  /** Members that get a data directory. */
  locals: Member[];
}

/** Returns the planned cluster. Throws `UsageError` with code `restore.membership` if the options are invalid. */
export async function planCluster(options: ClusterOptions): Promise<RestoredCluster> {
  const { local, token, learners } = options;
  const advertised = local && parseList(local.peerUrls.split(','));
  const urls = parseCluster(options.initialCluster);
  if (local && advertised) {
    const own = urls.get(local.name);
    if (!own)
      throw refused(`couldn't find local name ${quote(local.name)} in the initial cluster configuration`);
    await assertAdvertised({ name: local.name, own, advertised }, options.resolve ?? resolveHost);
  }
  assertUnique(urls);
  if (urls.size === 0) throw refused('initial cluster unset and no discovery URL found');

  const members = [...urls].map(([name, peerUrls]): Member => {
    const id = memberId({ peerUrls, token });
    return { id, name, peerUrls, isLearner: false, clientUrls: [] };
  });
  for (const text of learners) {
    const learner = members.find((member) => isMemberCalled(member, text));
    if (!learner) throw refused(`learner ${quote(text)} is not in the initial cluster configuration`);
    learner.isLearner = true;
  }
  members.sort((a, b) => (a.id < b.id ? -1 : 1));
  if (members.every((member) => member.isLearner))
    throw refused('every member is a learner: at least one must vote');
  const id = clusterId(members.map((member) => member.id));
  return { id, members, locals: local ? members.filter((member) => member.name === local.name) : members };
}

/** Returns the raft configuration for these members. */
export function plannedConfState(members: readonly Member[]): Pick<ConfState, 'voters' | 'learners'> {
  return {
    voters: members.filter((member) => !member.isLearner).map((member) => member.id),
    learners: members.filter((member) => member.isLearner).map((member) => member.id),
  };
}

const quote = (text: string): string => JSON.stringify(text);
const compareText = (a: string, b: string): number => compareBytes(Buffer.from(a), Buffer.from(b));

function refused(message: string): UsageError {
  return new UsageError('restore.membership', message, {
    hint: 'use the same --initial-cluster for all members, and a different --name for each',
  });
}

/** Returns the sorted peer URLs of each name. A name may occur more than once in `text`. */
function parseCluster(text: string): Map<string, string[]> {
  const given = new Map<string, string[]>();
  for (const part of text.split(',')) {
    if (part === '') continue;
    const equals = part.indexOf('=');
    const name = equals < 0 ? part : part.slice(0, equals);
    given.getOrInsert(name, []).push(equals < 0 ? '' : part.slice(equals + 1));
  }
  return new Map([...given].map(([name, urls]) => [name, parseList(urls)]));
}

const parseList = (texts: readonly string[]): string[] => parseUrls(texts, refused);

function assertUnique(urls: ReadonlyMap<string, string[]>): void {
  const all = [...urls.values()].flat();
  if (new Set(all).size === all.length) return;
  throw refused(`initial cluster ${showCluster(urls)} has duplicate url`);
}

function showCluster(urls: ReadonlyMap<string, string[]>): string {
  const pairs = [...urls].flatMap(([name, list]) => list.map((url) => `${name}=${url}`));
  return pairs.sort(compareText).join(',');
}

interface Advertised {
  name: string;
  /** URLs from `--initial-cluster`. */
  own: string[];
  /** URLs from `--initial-advertise-peer-urls`. */
  advertised: string[];
}

type Resolve = (host: string) => Promise<string>;

async function assertAdvertised({ name, own, advertised }: Advertised, resolve: Resolve): Promise<void> {
  const why = await describeUrlDifference(advertised, own, resolve);
  if (why === undefined) return;
  const missing = [...new Set(own)].filter((url) => !advertised.includes(url));
  const shown = advertised.join(',');
  if (missing.length > 0) {
    const list = missing.map((url) => `${name}=${url}`).join(',');
    throw refused(
      `--initial-cluster has ${list} but missing from --initial-advertise-peer-urls=${shown} (${why})`,
    );
  }
  const cluster = showCluster(new Map([[name, advertised]]));
  const extra = [...new Set(advertised)].filter((url) => !own.includes(url));
  if (extra.length > 0) {
    throw refused(
      `--initial-advertise-peer-urls has ${extra.join(',')} but missing from --initial-cluster=${cluster}`,
    );
  }
  throw refused(`failed to resolve ${shown} to match --initial-cluster=${cluster} (${why})`);
}

/** Returns how two sorted URL lists differ, or undefined if they resolve to the same addresses. */
async function describeUrlDifference(
  a: readonly string[],
  b: readonly string[],
  resolve: Resolve,
): Promise<string | undefined> {
  const list = (urls: readonly string[]): string => `[${urls.map(quote).join(' ')}]`;
  if (a.length !== b.length) return `len(${list(a)}) != len(${list(b)})`;
  if (a.every((url, i) => url === b[i])) return undefined;
  try {
    const [first, second] = [await resolveAll(a, resolve), await resolveAll(b, resolve)];
    const at = first.findIndex((url, i) => url !== second[i]);
    return at < 0 ? undefined : `resolved urls: ${quote(first[at]!)} != ${quote(second[at]!)}`;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/**
 * Resolves the host names in `urls`, with one attempt per name. In contrast, etcdutl retries every second for 30
 * seconds.
 */
async function resolveAll(urls: readonly string[], resolve: Resolve): Promise<string[]> {
  const resolved: string[] = [];
  for (const url of urls) {
    const found = /^(https?:\/\/(?:[^/@]*@)?)(?:\[([^\]]*)\]|([^/:]*)):(\d*)(.*)$/s.exec(url);
    const host = found?.[2] ?? found?.[3];
    if (!found || host === undefined || host === 'localhost') {
      resolved.push(url);
      continue;
    }
    let address = host;
    if (isIP(host) === 0) {
      try {
        address = await resolve(host);
      } catch (cause) {
        throw new UsageError(
          'restore.membership',
          `failed to resolve ${quote(url)} (lookup ${host}: no such host)`,
          { cause },
        );
      }
    }
    resolved.push(`${found[1]}${address.includes(':') ? `[${address}]` : address}:${found[4]}${found[5]}`);
  }
  return resolved.sort(compareText);
}

async function resolveHost(host: string): Promise<string> {
  return (await lookup(host)).address;
}
