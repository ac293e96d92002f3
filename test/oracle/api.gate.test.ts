// Runs a script of every API call and option through Go clients against real etcd 3.6 and the server under test.
// Compares each response, ignoring only ids, terms and file sizes.
// @needs etcd
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scratch } from '../support/scratch.ts';
import { runTool, succeeded } from './etcd.ts';
import type { EtcdServer } from './etcd.ts';
import { untilStorageVersion } from './healthy.ts';
import { isOurs, startBoth, subjectSkip as skip } from './subject.ts';

const DIFFERENCES_SHOWN = 8;

/** Areas of `apicheck`, with the minimum number of lines of a complete run. */
const AREAS: Record<string, number> = {
  alarm: 40,
  client: 18,
  cluster: 14,
  compact: 30,
  compare: 1000,
  delete: 20,
  election: 20,
  lease: 50,
  'lease-ends': 7,
  limits: 14,
  lock: 18,
  maintenance: 25,
  notify: 4,
  progress: 6,
  put: 40,
  range: 80,
  services: 9,
  txn: 60,
  watch: 150,
  'watch-many': 1,
  'watch-past': 400,
};

async function answers(area: string, server: EtcdServer): Promise<string[]> {
  const running = runTool('3.6', 'apicheck', [area, `--endpoint=${server.endpoint}`]);
  return (await succeeded(running)).stdout.trimEnd().split('\n');
}

interface Difference {
  step: string;
  real: string | undefined;
  subject: string | undefined;
}

/** Steps in which our server deliberately differs, with its expected response. */
const ON_PURPOSE: Record<string, RegExp> = {
  // Unusable peer URLs would prevent the member from restarting.
  'no URL': /given member URLs are invalid/,
  'what is no URL': /given member URLs are invalid/,
  // Past events arrive in responses below the size limit, which need no fragmentation.
  fragments: /"in parts":false,"within the limit":true/,
  // Until it restarts, etcd returns the hash that it computed while compacting to this revision.
  'hash of the keys at 9': /"CompactRevision":"9","Hash":\d+,"HashRevision":"9"/,
};

function isOnPurpose(step: string, answer: string | undefined): boolean {
  return isOurs && answer !== undefined && (ON_PURPOSE[step]?.test(answer) ?? false);
}

/** Returns an answer with one wording for the errors of gRPC itself, which grpc-js and grpc-go word differently. */
function withoutTransportWords(answer: string | undefined): string | undefined {
  return answer
    ?.replace(/"(?:grpc: r|R)eceived message larger than max \((\d+) vs\.? (\d+)\)"/, '"too large: $1, $2"')
    .replace(
      /"(?:unknown method Nothing|unknown service|The server does not implement) [^"]*"/,
      '"no method"',
    );
}

function differences(real: readonly string[], subject: readonly string[]): Difference[] {
  const found: Difference[] = [];
  for (let at = 0; at < Math.max(real.length, subject.length); at++) {
    if (withoutTransportWords(real[at]) === withoutTransportWords(subject[at])) continue;
    const { step } = JSON.parse(real[at] ?? subject[at]!) as { step: string };
    if (!isOnPurpose(step, subject[at])) found.push({ step, real: real[at], subject: subject[at] });
  }
  return found;
}

test('every area of the script has a test', { skip }, async () => {
  const { stdout } = await succeeded(runTool('3.6', 'apicheck', ['list']));
  assert.deepEqual(JSON.parse(stdout), Object.keys(AREAS).toSorted());
});

/** Areas that also run with non-default flags. */
const FLAGS: readonly { area: string; args: readonly string[] }[] = [
  ...Object.keys(AREAS)
    .filter((area) => area !== 'notify')
    .map((area) => ({ area, args: [] })),
  { area: 'notify', args: ['--watch-progress-notify-interval=400ms'] },
  { area: 'limits', args: ['--max-request-bytes=4194304'] },
  { area: 'txn', args: ['--max-txn-ops=128000'] },
  { area: 'txn', args: ['--max-txn-ops=100'] },
];

for (const { area, args } of FLAGS) {
  const name = `answers are etcd's: ${[area, ...args].join(' ')}`;
  test(name, { skip }, async (t) => {
    const servers = await startBoth(t, scratch(t), { args });
    // etcd writes its storage version some time after its start, and this area reports it.
    const { version } = servers.real;
    if (area === 'maintenance' && version !== '3.5') await untilStorageVersion(servers.real, `${version}.0`);
    const [real, subject] = await Promise.all([answers(area, servers.real), answers(area, servers.subject)]);
    assert.ok(real.length >= AREAS[area]!, `only ${real.length} answers`);
    const found = differences(real, subject);
    assert.deepEqual(found.slice(0, DIFFERENCES_SHOWN), [], `${found.length} answers differ`);
  });
}
