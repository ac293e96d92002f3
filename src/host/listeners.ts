/**
 * Compares URLs with the listeners in the settings. etcd ignores `initial-advertise-peer-urls` once it has a WAL, so
 * that setting can be out of date for years. Its listeners cannot.
 */
import type { Member } from '../format/proto/member-json.ts';
import { addressOf, isLoopbackUrl } from '../format/urls.ts';
import type { Host } from './host.ts';
import { hostOfUrl } from './readers/static-pod.ts';
import { initialMembersOf, settingList, settingText } from './settings/launch.ts';
import { isUnspecified, type MachineFacts, urlsOnInterfaces } from './machine.ts';

interface Listening {
  host: Host;
  /** Undefined if the addresses of the machine are unknown. */
  machine: Pick<MachineFacts, 'addresses' | 'unboundUrls'> | undefined;
}

/** etcd compares such URLs after it has resolved them. */
export const hasHostName = (url: string): boolean => /\/\/[^[:]*[a-z][^:]*:/i.test(url);

/** Returns whether a listener receives the connections to a URL. A host name may resolve to any address. */
export function isServedBy(url: string, listenUrl: string): boolean {
  const [wanted, listened] = [addressOf(url), addressOf(listenUrl)];
  if (wanted.kind !== 'tcp' || listened.kind !== 'tcp') return url === listenUrl;
  const hasHost =
    wanted.host === listened.host || isUnspecified(listened.host) || [url, listenUrl].some(hasHostName);
  return hasHost && wanted.port === listened.port && wanted.isSecure === listened.isSecure;
}

/** Returns the advertised peer URLs, without the default. Only a URL in the settings shows what the operator wants. */
export const advertisedUrlsOf = ({ host: { settings } }: Pick<Listening, 'host'>): string[] =>
  settings.values.has('initial-advertise-peer-urls')
    ? settingList(settings, 'initial-advertise-peer-urls')
    : [];

/** Returns the URLs of the peer listeners, also with each address of the machine in place of an unspecified one. */
export const peerListenUrlsOf = ({ host, machine }: Listening): string[] =>
  settingList(host.settings, 'listen-peer-urls').flatMap((url) => [
    url,
    ...urlsOnInterfaces(url, machine?.addresses ?? []),
  ]);

/** Returns whether a peer URL can lead to a listener of this host without NAT or a proxy. */
export function listensForPeersAt({ host, machine }: Listening, url: string): boolean {
  const listeners = settingList(host.settings, 'listen-peer-urls').filter(
    (one) => isServedBy(url, one) && !machine?.unboundUrls.includes(one),
  );
  if (hasHostName(url) || isLoopbackUrl(url) || listeners.includes(url)) return listeners.length > 0;
  return !listeners.every(isLoopbackUrl) && (machine?.addresses.includes(hostOfUrl(url)) ?? true);
}

/** Returns those of the URLs that certainly lead to a listener. Returns none if an advertised URL may do that. */
export function movedUrlsOf(listening: Listening, urls: readonly string[]): string[] {
  const listens = (url: string): boolean => listensForPeersAt(listening, url);
  return advertisedUrlsOf(listening).some(listens)
    ? []
    : urls.filter((url) => listens(url) && !hasHostName(url));
}

/** Returns the peer URLs under which a cluster may list this member. `members` are those in its files. */
export function ownUrlsOf(
  listening: Listening,
  members: readonly Member[],
  ownId: bigint | undefined,
): string[] {
  const { settings } = listening.host;
  const stored = members.findLast(({ id, peerUrls }) => id === ownId && peerUrls.length > 0)?.peerUrls;
  if (!stored) {
    // A member that joins takes its URLs from its entry in `initial-cluster`.
    const joins = settingText(settings, 'initial-cluster-state') === 'existing';
    const named = (joins && initialMembersOf(settings).get(settingText(settings, 'name'))) || [];
    return movedUrlsOf(listening, named).length > 0
      ? [...named]
      : settingList(settings, 'initial-advertise-peer-urls');
  }
  const advertised = advertisedUrlsOf(listening);
  const isOfOtherMember = members.some(
    ({ id, peerUrls }) => id !== ownId && peerUrls.some((url) => advertised.includes(url)),
  );
  if (!isOfOtherMember) return [...new Set([...stored, ...advertised])];
  // Either the settings or the data were copied from another member. The listeners show which.
  return movedUrlsOf(listening, stored).length > 0 ? [...stored] : advertised;
}
