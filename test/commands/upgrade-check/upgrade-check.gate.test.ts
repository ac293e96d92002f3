import assert from 'node:assert/strict';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { encodeMember } from '../../../src/format/proto/member-json.ts';
import { plainContext } from '../../../src/context.ts';
import { checkUpgrade, type TargetServer } from '../../../src/commands/upgrade-check/upgrade-check.ts';
import { fixture, unpacked } from '../../support/fixtures.ts';
import { copyFixture, editRows, endOf, treeOf } from '../../support/member-copy.ts';
import { scratch } from '../../support/scratch.ts';
import type { UpgradeCheckResult } from '../../../src/commands/upgrade-check/types.ts';

const check = (
  path: string,
  to: TargetServer['to'],
  over: Partial<TargetServer> = {},
): Promise<UpgradeCheckResult> =>
  checkUpgrade(path, { to, quotaBytes: 0, learnersMax: 1, ...over }, plainContext());

const against = ({ findings }: UpgradeCheckResult): string[] =>
  findings
    .filter(({ severity }) => severity !== 'note')
    .map(({ severity, code, message }) => `${severity} ${code}: ${message}`);

test('runs all checks without modifying the input', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.5');
  const before = treeOf(dataDir);
  const report = await check(dataDir, '3.6');
  assert.deepEqual(treeOf(dataDir), before);
  assert.deepEqual([against(report), report.notChecked, report.from], [[], [], '3.5']);
  const { verdict, clusterVersion, consistentIndex, memberCount, sizeBytes, quotaBytes } = report;
  assert.deepEqual(
    [verdict, clusterVersion, consistentIndex, memberCount, sizeBytes, quotaBytes],
    ['ready', '3.5.0', 33, 1, 40960, 2147483648],
  );
});

test('runs only the database checks for a single file', async () => {
  const ready = await check(fixture('snap/snap-3.6.db'), '3.5');
  assert.deepEqual(against(ready), []);
  assert.deepEqual(ready.notChecked, ['start', 'v2 data', 'v2 requests', 'members']);
  const newer = await check(fixture('snap/snap-3.7.db'), '3.6');
  assert.equal(newer.findings.length, 2);
  assert.match(
    newer.findings[0]!.hint!,
    /^etcdkit restore .*snap-3\.7\.db --all-members out --target-version 3\.6$/,
  );
});

test('uses a separate WAL directory and reports a missing WAL', async (t) => {
  const folder = scratch(t);
  const dataDir = copyFixture(folder, '3.7');
  const walDir = join(folder, 'log');
  renameSync(join(dataDir, 'member', 'wal'), walDir);
  const { findings } = await check(dataDir, '3.6', { walDir });
  assert.match(findings.at(-1)!.hint!, new RegExp(`migrate --data-dir ${dataDir} --wal-dir ${walDir} `));
  const [first] = against(await check(dataDir, '3.7'));
  assert.match(first!, /^fatal upgrade\.start: no server can start: .*no such file/);
});

test('reports a damaged WAL and still checks the database', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.7');
  const { file } = endOf(join(dataDir, 'member', 'wal'));
  const bytes = readFileSync(file);
  bytes[bytes.indexOf('val5')] = 0x5a;
  writeFileSync(file, bytes);
  const report = await check(dataDir, '3.6');
  assert.match(against(report)[0]!, /^fatal upgrade\.start: no server can start: the record has CRC 0x/);
  assert.match(against(report)[1]!, /^fatal upgrade\.storage-version/);
  assert.ok(report.notChecked.includes('members'));
});

test('reports the location of a malformed row', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  await editRows(dataDir, 'members', { '4d': 'no JSON' });
  const report = await check(dataDir, '3.7');
  assert.equal(report.findings[0]?.code, 'schema.membership');
  assert.match(report.findings[0].where.field!, /bucket members, key "4d"/);
  assert.equal(report.findings[0].hint, `etcdkit verify ${dataDir}`);
});

test('suggests a membership fix that depends on the source version', async (t) => {
  const gone = encodeMember({
    id: 77n,
    peerUrls: ['http://127.0.0.1:9'],
    isLearner: false,
    name: 'gone',
    clientUrls: [],
  });
  for (const [from, way] of [
    ['3.5', /^start etcd 3\.5\.32 or later.*\nwhen it is stopped: etcdkit migrate /],
    ['3.6', /^when it is stopped: etcdkit migrate .*\ndo not run etcdctl member remove/],
  ] as const) {
    const dataDir = copyFixture(scratch(t), from);
    await editRows(dataDir, 'members', { '4d': gone });
    const finding = (await check(dataDir, '3.7')).findings.find(({ code }) => code === 'upgrade.membership');
    assert.match(finding!.hint!, way);
  }
});

test('reports more learners than the server allows', async () => {
  const dataDir = unpacked('datadir/learners-3.5.19.tar.gz', 'learners');
  assert.match(against(await check(dataDir, '3.6'))[0]!, /^fatal upgrade\.learners: the database lists 2 /);
  assert.deepEqual(against(await check(dataDir, '3.6', { learnersMax: 2 })), []);
});

test('reports an unfinished downgrade, an alarm and a full database', async () => {
  const dataDir = unpacked('datadir/misc-alarm-downgrade-promote-3.6.tar.gz', 'mi');
  const codes = async (...given: Parameters<typeof check>): Promise<string[]> =>
    (await check(...given)).findings.filter(({ severity }) => severity !== 'note').map(({ code }) => code);
  assert.deepEqual(await codes(dataDir, '3.5'), ['upgrade.alarm']);
  assert.deepEqual(await codes(dataDir, '3.6'), ['upgrade.downgrade', 'upgrade.alarm']);
  const full = await codes(dataDir, '3.5', { quotaBytes: 4096 });
  assert.deepEqual(full, ['upgrade.alarm', 'upgrade.size']);
  assert.deepEqual(await codes(dataDir, '3.5', { quotaBytes: -1 }), ['upgrade.alarm']);
});

test('hints at commands with the endpoints and the TLS files that were given', async () => {
  const dataDir = unpacked('datadir/misc-alarm-downgrade-promote-3.6.tar.gz', 'mi');
  const route = { connection: { endpoints: ['https://a:1'], cacert: 'ca.crt' } };
  const { findings } = await check(dataDir, '3.6', { route });
  const hints = findings.map(({ hint }) => hint).join('\n');
  for (const words of ['downgrade cancel', 'alarm disarm'])
    assert.ok(hints.includes(`etcdkit ctl --endpoints https://a:1 --cacert ca.crt ${words}`), hints);
});

test('rejects a missing directory or database', async (t) => {
  const folder = scratch(t);
  await assert.rejects(check(join(folder, 'none'), '3.6'), { code: 'io.not-found' });
  const dataDir = copyFixture(folder, '3.6');
  rmSync(join(dataDir, 'member', 'snap', 'db'));
  await assert.rejects(check(dataDir, '3.6'), { code: 'io.not-found' });
});

test('reports damage in the key bucket', async (t) => {
  const path = join(scratch(t), 'flipped.db');
  const bytes = readFileSync(fixture('snap/snap-3.6.db'));
  bytes[17_000] = 0x5a;
  writeFileSync(path, bytes);
  const [finding] = (await check(path, '3.7')).findings;
  assert.equal(finding?.severity, 'lossy');
  assert.equal(finding.where.unit, 'page 4');
  assert.match(finding.hint!, /^etcdkit verify /);
});
