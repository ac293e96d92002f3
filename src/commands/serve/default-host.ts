/** Finds this host's address on the interface with the default route (Linux only). */
import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';

const ROUTES = '/proc/net/route';

/** Returns an IPv4 address, or undefined if there is no default route or no readable routing table. */
export function defaultHost(): string | undefined {
  let table: string;
  try {
    table = readFileSync(ROUTES, 'utf8');
  } catch {
    return undefined;
  }
  const name = defaultInterface(table);
  const addresses = name === undefined ? undefined : networkInterfaces()[name];
  return addresses?.find((address) => address.family === 'IPv4')?.address;
}

/** Returns the interface of the default route with the lowest metric in the kernel's routing table. */
export function defaultInterface(table: string): string | undefined {
  const routes = table
    .split('\n')
    .slice(1)
    .map((line) => line.trim().split(/\s+/))
    .filter((columns) => columns[1] === '00000000' && columns[7] === '00000000');
  routes.sort((a, b) => Number(a[6]) - Number(b[6]));
  return routes[0]?.[0];
}
