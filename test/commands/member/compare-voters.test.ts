/** The comparison of the other voters before `member replace`. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { DoctorFacts } from '../../../src/host/doctor/facts.ts';
import { put } from '../../store/apply/state-machine.ts';
import { runCommand } from '../../support/command.ts';
import { replacing, zeroing } from '../../support/promises.ts';
import type { SimulatedMember } from '../../support/simulated-member.ts';
import { podHost, stageCluster } from './staged-host.ts';
import { startMember } from './three-hosts.ts';

type Requests = Parameters<SimulatedMember['apply']>;

const LATER: Requests = [put('later'), { compaction: { revision: 4n } }];
const VOTERS: ReadonlyArray<
  [title: string, second: Requests, change: (bytes: Buffer) => Buffer, flags: string, exitCode: number]
> = [
  ['accepts a voter that is further', [put('later')], (bytes) => bytes, '', 0],
  ['accepts a compaction between the backups', LATER, (bytes) => bytes, '', 0],
  ['refuses voters that differ in a value', [], replacing('needle', 'noodle'), '', 4],
  ['refuses voters that differ, across a compaction', LATER, replacing('needle', 'noodle'), '', 4],
  ['refuses a damaged voter', [], zeroing(2, 2), '', 4],
  ['does not compare them with --copy-from', [], replacing('needle', 'noodle'), '--copy-from h2', 0],
];

for (const [title, second, change, flags, exitCode] of VOTERS)
  test(`replace ${title}`, async (t) => {
    const member = await startMember(t, 1);
    const readDatabase = async (): Promise<Buffer> =>
      readFileSync(join(await member.directory(), 'member/snap/db'));
    member.apply({ put: { key: Buffer.from('k'), value: Buffer.from('needle') } });
    const first = await readDatabase();
    member.apply(...second);
    const root = podHost(t);
    await stageCluster(t, 'systemd-wiped-member', { databases: [first, change(await readDatabase())] });
    const result = await runCommand(
      `member replace --dry-run --timeout=10m --root ${root} ${flags}`.trim().split(' '),
    );
    assert.equal(result.exitCode, exitCode, result.stderr);
    if (exitCode !== 0) assert.match(result.stderr, /differs|is damaged/);
  });

test('replace refuses if the backups of the voters do not fit, and names the way without them', async (t) => {
  const root = podHost(t);
  const edit = ({ peers, host }: DoctorFacts): void => {
    host.freeBytes = Infinity;
    for (const { status } of peers) status!.sizeBytes = 2 ** 52;
  };
  await stageCluster(t, 'systemd-wiped-member', { edit });
  const { exitCode, stderr } = await runCommand([
    'member',
    'replace',
    '--dry-run',
    '--timeout=10m',
    '--root',
    root,
  ]);
  assert.equal(exitCode, 4);
  assert.match(stderr, /was not compared[^]*TMPDIR[^]*--copy-from/);
});
