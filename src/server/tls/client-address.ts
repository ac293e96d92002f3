/**
 * Checks that a client's address matches its certificate, as etcd does on HTTPS metrics URLs (client/pkg/transport
 * `checkSAN`). A certificate without IP addresses or DNS names matches any address.
 */
import type { X509Certificate } from 'node:crypto';
import { lookup, reverse } from 'node:dns/promises';
import { dnsNamesOf, hasAddresses, isForHost } from '../../format/tls/names.ts';

/** DNS lookups, replaceable in tests. */
export interface Resolver {
  /** Returns the names of an address. */
  reverse(address: string): Promise<readonly string[]>;
  /** Returns the addresses of a name. */
  lookup(name: string): Promise<readonly string[]>;
}

const SYSTEM: Resolver = {
  reverse,
  lookup: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
};

/** Returns the reason for rejecting the address, or undefined if it matches. */
export async function addressRefusal(
  certificate: X509Certificate,
  address: string,
  resolver = SYSTEM,
): Promise<string | undefined> {
  const names = dnsNamesOf(certificate);
  const isAddressed = hasAddresses(certificate);
  if (!isAddressed && names.length === 0) return undefined;
  const plain = address.replace(/^::ffff:(?=\d+\.)/, '');
  if (isAddressed && isForHost(certificate, plain)) return undefined;
  if (names.length > 0 && (await isAmong(plain, names, resolver))) return undefined;
  const known =
    names.length > 0 ? `any of DNSNames ${JSON.stringify(names)}` : 'an address in its certificate';
  return `tls: ${JSON.stringify(plain)} does not match ${known}`;
}

async function isAmong(address: string, names: readonly string[], resolver: Resolver): Promise<boolean> {
  const plain = names.filter((name) => !name.startsWith('*.'));
  const endings = names.filter((name) => name.startsWith('*.')).map((name) => name.slice(1));
  const called = await resolver.reverse(address).catch((): string[] => []);
  for (const name of called.map((text) => text.replace(/\.$/, '')))
    if (plain.includes(name) || endings.some((ending) => name.endsWith(ending))) return true;
  for (const name of plain) {
    const found = await resolver.lookup(name).catch((): string[] => []);
    if (found.includes(address)) return true;
  }
  return false;
}
