/** Guesses peers from the neighbour tables of the kernel. Their calls to a closed port leave no socket, but an entry there. */
import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { readProcessFile } from '../../processes.ts';
import { findProgram } from '../../program.ts';
import { hostOfUrl } from '../../readers/static-pod.ts';
import { readProgramOutput } from '../../program-output.ts';
import { Root } from '../../root.ts';

const ARP_ROW = /^(?<address>[\d.]+)\s+\S+\s+(?!0x0\s)\S+\s+\S+\s+\S+\s+(?<device>\S+)$/gm;
const IPV6_ROW = /^(?!fe80:)(?<address>[\da-f:]+) dev (?<device>\S+) lladdr /gm;

interface Neighbour {
  /** The address as it stands in a URL. */
  host: string;
  device: string;
}

/** Returns the resolved entries of `/proc/net/arp` or of `ip -6 neigh`, without link-local addresses. */
export function parseNeighbours(table: string): Neighbour[] {
  return [...table.matchAll(ARP_ROW), ...table.matchAll(IPV6_ROW)].map(({ groups }) => {
    const { address = '', device = '' } = groups!;
    return { host: isIPv6(address) ? `[${address}]` : address, device };
  });
}

/** The kernel has no file for this table. Returns an empty text without the program `ip`. */
async function readIpv6Table(): Promise<string> {
  const program = findProgram(new Root(), 'ip');
  return program === undefined ? '' : await readProgramOutput(program, ['-6', 'neigh']);
}

/** Returns each URL of this machine once for each neighbour on the interface of its address. */
export async function guessNeighbourUrls(ownUrls: readonly string[]): Promise<string[]> {
  const interfaces = networkInterfaces();
  const guesses = ownUrls.map(async (url) => {
    const own = hostOfUrl(url);
    const table = isIPv6(own) ? await readIpv6Table() : (readProcessFile('/proc/net/arp') ?? '');
    return parseNeighbours(table)
      .filter(({ device }) => interfaces[device]?.some(({ address }) => address === own))
      .map(({ host }) => url.replace(/(?<=\/\/).*(?=:)/, host));
  });
  return (await Promise.all(guesses)).flat();
}
