/**
 * Compares the verdict of `upgrade check` with real etcd. If it is ready, etcd must serve. A fatal finding must appear
 * in etcd's log, and a lossy one must be observable in the running server.
 */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import type { FindingJson } from '../../src/ui/report-entry.ts';
import { plainContext } from '../../src/context.ts';
import { checkUpgrade, type TargetServer } from '../../src/commands/upgrade-check/upgrade-check.ts';
import type { UpgradeCheckResult } from '../../src/commands/upgrade-check/types.ts';
import { TRAITS } from '../../src/store/versions.ts';
import { ask, type EtcdServer, etcdctl, OracleError, type StartOptions, startEtcd } from './etcd.ts';

export type Target = TargetServer['to'] & ('3.5' | '3.6' | '3.7');

/** etcd's log message for each finding code. */
const REASONS: Record<string, RegExp> = {
  'upgrade.storage-version': /version \\"3\.\d\.0\\" is not supported/,
  'upgrade.cluster-version': /server version is lower than determined cluster version/,
  'upgrade.downgrade': /server version is not allowed to join when downgrade is enabled/,
  'upgrade.v2-request': /non-metadata legacy v2 request/,
  'upgrade.v2-content':
    /disallowed custom content in v2store|disallowed v2 WAL|non-metadata legacy v2 request/,
  'upgrade.learners': /too many learner members in cluster/,
  'upgrade.membership':
    /member unknown|removed all voters|sent MsgPreVote request to|newRaft \w+ \[peers: \[\]/,
  'upgrade.start': /file not found|does not match with snapshot|out of range|snapshot mismatch/,
};
/** Long enough for any working server to start on a busy machine. */
const NEVER_MS = 5000;

export function verdictOn(
  dataDir: string,
  to: Target,
  { targetRelease, ...over }: Partial<TargetServer> & { targetRelease?: string | undefined } = {},
): Promise<UpgradeCheckResult> {
  const findRelease = async () => targetRelease;
  return checkUpgrade(dataDir, { to, quotaBytes: 0, learnersMax: 1, findRelease, ...over }, plainContext());
}

const ofSeverity = ({ findings }: UpgradeCheckResult, severity: FindingJson['severity']): FindingJson[] =>
  findings.filter((finding) => finding.severity === severity);

const messagesOf = (findings: readonly FindingJson[]): string =>
  findings.map(({ message }) => message).join('\n');

export function assertReady(report: UpgradeCheckResult): void {
  const against = report.findings.filter(({ severity }) => severity !== 'note');
  assert.deepEqual(messagesOf(against), '');
}

/** Asserts that etcd's log matches one of the fatal findings. */
export function assertReasonTold(report: UpgradeCheckResult, error: unknown): void {
  assert.ok(error instanceof OracleError);
  const fatal = ofSeverity(report, 'fatal');
  const isTold = fatal.some(({ code }) => REASONS[code]?.test(error.message));
  assert.ok(isTold, `${messagesOf(fatal) || 'nothing was said'}\n${error.message}`);
}

/** Starts etcd on the directory, and asserts that it behaves as predicted. Returns the finding codes. */
export async function assertRight(
  dataDir: string,
  to: Target,
  { start = {}, check = {} }: { start?: Partial<StartOptions>; check?: Partial<TargetServer> } = {},
): Promise<string[]> {
  const report = await verdictOn(dataDir, to, { targetRelease: TRAITS[to].release, ...check });
  const isFatal = ofSeverity(report, 'fatal').length > 0;
  // etcd's runtime self-checks would stop servers that otherwise keep running.
  const options = { dataDir, unsafeNoFsync: true, ...start, env: { ETCD_VERIFY: '' } };
  if (isFatal) {
    const reasons = ofSeverity(report, 'fatal').flatMap(({ code }) => REASONS[code]?.source ?? []);
    const lastWords = new RegExp(reasons.join('|'));
    await assert.rejects(
      async () => (await startEtcd(to, { ...options, timeoutMs: NEVER_MS, lastWords })).kill(),
      (error) => {
        assertReasonTold(report, error);
        return true;
      },
    );
  } else {
    const server = await startEtcd(to, options);
    try {
      for (const finding of ofSeverity(report, 'lossy')) await assertSeen(finding, server);
    } finally {
      await server.stop();
    }
  }
  return report.findings.filter(({ severity }) => severity !== 'note').map(({ code }) => code);
}

/** Asserts that a running server shows the problem that a finding predicts. */
async function assertSeen({ code, message }: FindingJson, server: EtcdServer): Promise<void> {
  if (code === 'upgrade.membership') {
    const { stdout } = await ask(server, ['member', 'list']);
    const gone = [...message.matchAll(/([0-9a-f]+) is no longer a member/g)].map((match) => match[1]!);
    assert.ok(gone.length > 0 && gone.every((id) => stdout.includes(`${id}, `)), `${message}\n${stdout}`);
  } else if (code === 'upgrade.alarm' || code === 'upgrade.size') {
    // The write that first exceeds the quota may still succeed.
    await etcdctl(server.version, ['put', 'a', 'b'], { endpoint: server.endpoint });
    const { stderr } = await etcdctl(server.version, ['put', 'a', 'b'], { endpoint: server.endpoint });
    assert.match(stderr, /database space exceeded|corrupt cluster/, message);
  } else if (code === 'upgrade.downgrade') {
    // The cluster version monitor runs every four seconds.
    await delay(6000);
    const answer = (await (await fetch(`${server.endpoint}/version`)).json()) as { etcdcluster: string };
    assert.notEqual(answer.etcdcluster, `${server.version}.0`, message);
  } else assert.equal(code, 'upgrade.v2-content', message);
}
