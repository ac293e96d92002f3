/** Asks the member of this host on its own ports. */
import { setTimeout as sleep } from 'node:timers/promises';
import { alarmName } from '../../format/proto/rpcpb.ts';
import type { MemberSummary } from '../../member/summary.ts';
import { isSupportedVersion, knownVersion } from '../../store/versions.ts';
import { chainTo, dialUrlOf, dialUrlsOf, type PairFile } from '../certificates.ts';
import type { Host } from '../host.ts';
import { isKnownTo } from '../settings/known-flags.ts';
import { type EtcdSettings, isSwitchedOn, settingList } from '../settings/launch.ts';
import { HEALTH_FLAGS, type MachineFacts, urlsOnInterfaces } from './machine.ts';
import {
  type ProbeAccess,
  askChainFault,
  askClientPort,
  askHealth,
  askHealthByRead,
  askMetrics,
  askPeer,
  type MemberHealth,
  type MemberMetrics,
  type PeerAnswer,
  type ProbeFailure,
} from './probes.ts';

/** Time for which a state that may be transient is watched. */
const WATCH_MS = 6000;
const POLL_MS = 250;

/** The answers of this member. */
export interface OwnAnswers {
  peer?: PeerAnswer | undefined;
  metrics?: MemberMetrics | undefined;
  health?: MemberHealth | undefined;
  /** The advertised client URLs that do not answer. */
  clientFailures?: Array<ProbeFailure & { url: string }>;
  /** The URLs of the API server that answer, although no socket listens there, as with a redirection. */
  redirectedUrls?: string[];
  /** The reason why a client that trusts the CA of the server still rejects its chain. */
  chainFault?: string | undefined;
  /** Whether a further slow sync has ended during the check. The metrics alone also count those of the past. */
  hasNewSlowSync?: boolean;
  /** The URLs that were asked for `metrics`, and as a client. */
  urls?: { metrics: string; client: string };
  /** The failure of the preferred URL for the metrics, if a client URL has answered in its place. */
  silentMetricsPort?: (ProbeFailure & { url: string }) | undefined;
  /** The reason why there are no metrics. */
  failure?: ProbeFailure | undefined;
}

interface OwnFiles {
  data: MemberSummary;
  pairs: readonly PairFile[];
  /** The settings and the pairs that the running process has loaded. */
  loaded: { host: Host; pairs: readonly PairFile[] } | undefined;
}

/** Returns the first value that is settled, or the last one at the end of the watch. */
export async function pollUntil<T>(
  read: () => Promise<T>,
  isSettled: (value: T) => boolean,
  { startMs, signal }: Pick<ProbeAccess, 'signal'> & { startMs: number },
): Promise<T> {
  for (;;) {
    const value = await read();
    if (isSettled(value) || signal?.aborted || Date.now() > startMs + WATCH_MS) return value;
    await sleep(POLL_MS);
  }
}

/** etcd rejects a peer whose certificate is not for the address from which it calls, and that may exclude the loopback. */
export async function askOwnPeerPort(
  { settings }: Host,
  { addresses }: MachineFacts,
  access: ProbeAccess,
): Promise<PeerAnswer> {
  const listened = settingList(settings, 'listen-peer-urls');
  const ask = (url: string): Promise<PeerAnswer> => askPeer(url, { ...access, authorities: undefined });
  const first = await ask(dialUrlOf(listened[0] ?? ''));
  if (first.members || first.failure?.kind === 'silent') return first;
  const urls = new Set(listened.flatMap((url) => urlsOnInterfaces(url, addresses)));
  urls.delete(first.url);
  return (await Promise.all([...urls].map(ask))).find(({ members }) => members) ?? first;
}

/** Asks the port of the metrics, which answers even without a quorum. If only that port fails, asks the client port. */
export async function askOwn(host: Host, files: OwnFiles, access: ProbeAccess): Promise<OwnAnswers> {
  const [url = ''] = dialUrlsOf(host, ...HEALTH_FLAGS);
  const [listened = ''] = dialUrlsOf(host, 'listen-client-urls');
  const first = await askAt(host, { ...files, url, listened }, access);
  if (first.failure?.kind !== 'silent' || first.isClientPortSilent || url === listened) return first;
  const second = await askAt(host, { ...files, url: listened, listened }, access);
  if (!second.metrics) return first;
  // The port may only have been slow, or not open yet.
  const again = await askMetrics(url, access);
  return 'kind' in again ? { ...second, silentMetricsPort: { url, ...again } } : second;
}

async function askAt(
  { settings }: Host,
  { url, listened, data, pairs, loaded }: OwnFiles & { url: string; listened: string },
  access: ProbeAccess,
): Promise<OwnAnswers & { isClientPortSilent?: boolean }> {
  const advertised = settingList(settings, 'advertise-client-urls').map(dialUrlOf);
  // The other pairs of the host must not hide that the one client which matters is rejected.
  const ofApiServer = pairs.filter(({ role, pem }) => role === 'API server' && pem);
  const asClient = ofApiServer.length > 0 ? { ...access, pairs: ofApiServer } : access;
  const startMs = Date.now();
  const asked = askMetrics(url, access);
  const askSafely = async (): Promise<MemberHealth | undefined> => {
    const answer = await asked;
    if (!('hasLeader' in answer)) return undefined;
    const [stored] = data.schema?.alarms ?? [];
    return answer.isFromStatus || mayHealthWrite(answer, loaded?.host.settings ?? settings)
      ? await askHealthByRead(listened, stored && alarmName(stored.alarm).toLowerCase(), access)
      : await askHealth(url, access);
  };
  const served = (loaded?.pairs ?? pairs).find(({ role }) => role === 'server')?.certificates ?? [];
  const authorities = pairs
    .map((pair) => pair.authorities)
    .find((file) => served.length > 0 && file && chainTo(served, file.certificates, Date.now()));
  const [metrics, reported, chainFault, ofListener, ...failures] = await Promise.all([
    asked,
    askSafely(),
    askChainFault(listened, { ...access, authorities }),
    askClientPort(listened, access),
    ...advertised.map((one) => askClientPort(one, asClient)),
  ]);
  const isClientPortSilent = ofListener?.kind === 'silent';
  // A member that cannot publish itself to its cluster serves no client, although it reports good health.
  const isBlocked = reported?.isHealthy === true && isClientPortSilent;
  const health = isBlocked
    ? { ...reported, isHealthy: false, reason: `${listened}: ${ofListener.reason}` }
    : reported;
  const clientFailures = advertised.flatMap((one, at) => (failures[at] ? { url: one, ...failures[at] } : []));
  if (!('hasLeader' in metrics)) return { failure: metrics, health, isClientPortSilent };
  // An idle member has no next sync, so one slow sync is not worth the wait if reads work.
  const wasSlow = metrics.syncs.some(({ slowCount }) => slowCount > (health?.isHealthy ? 1 : 0));
  const hasNewSlowSync = wasSlow && (await awaitSlowSync(url, metrics, { ...access, startMs }));
  return {
    metrics,
    health,
    clientFailures,
    chainFault,
    hasNewSlowSync,
    urls: { metrics: url, client: listened },
  };
}

/** Returns whether a file that has been slow is slow again. A sync is in the metrics only once it has ended. */
async function awaitSlowSync(
  url: string,
  { syncs }: MemberMetrics,
  access: ProbeAccess & { startMs: number },
): Promise<boolean> {
  const hasGrown = (now: MemberMetrics | ProbeFailure, key: 'count' | 'slowCount'): boolean =>
    'syncs' in now && now.syncs.some((one, at) => one.slowCount > 0 && one[key] > syncs[at]![key]);
  const isSettled = (now: MemberMetrics | ProbeFailure): boolean => 'kind' in now || hasGrown(now, 'count');
  return hasGrown(await pollUntil(() => askMetrics(url, access), isSettled, access), 'slowCount');
}

/** With the v2 API, `/health` sends a request through raft, at which a later etcd can panic. etcd 3.4 always does that. */
function mayHealthWrite({ release = '' }: MemberMetrics, settings: EtcdSettings): boolean {
  const version = knownVersion(release);
  if (!version || !isSupportedVersion(version)) return true;
  return isKnownTo(version, 'enable-v2') && isSwitchedOn(settings, 'enable-v2');
}
