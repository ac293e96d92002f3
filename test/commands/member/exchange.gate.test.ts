/** `member install` replaces data in any state. */
// @needs etcd
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { CauseId } from '../../../src/host/doctor/causes.ts';
import { skipReason } from '../../oracle/cache.ts';
import { HOST_FAULTS } from '../../oracle/host-faults.ts';
import { succeeded } from '../../oracle/tools.ts';
import { runCommand } from '../../support/command.ts';
import { memberDir } from '../../support/fixtures.ts';
import { needs } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';
import { fullOnly } from '../../support/tier.ts';
import { assertDone, member, restore, startSite } from '../../oracle/site-commands.ts';

/** Each look at a member without a quorum takes this long. */
const TIMEOUT = '--timeout=2s';

/** The causes that lie in the data, or in its place in the cluster. */
const DAMAGE: readonly CauseId[] = [
  'bad-join',
  'copied-data',
  'data-elsewhere',
  'data-wiped',
  'database-damaged',
  'diverged',
  'member-removed',
  'nospace',
  'other-cluster',
  'stray-entry',
  'wal-damaged',
  'wal-misplaced',
];

for (const fault of HOST_FAULTS.filter(({ id }) => DAMAGE.includes(id)))
  test(`installs over ${fault.title}`, { skip: fullOnly || fault.skip || skipReason('3.6') }, async (t) => {
    const site = await startSite(t, fault.flags);
    const [a, b, c] = site.nodes;
    await succeeded(b.etcdctl('snapshot', 'save', join(site.folder, 'good.db')));
    await fault.cause(a, site);
    // One fault gives the member another name.
    a.configure({ name: a.name });
    await restore(a, 'good.db');
    for (const node of [b, c]) assertDone(await member(node, 'stop', TIMEOUT));
    for (const node of site.nodes)
      assertDone(await member(node, 'install', `out/${node.name}.etcd`, TIMEOUT));
    for (const node of site.nodes) {
      await node.untilServing();
      assert.equal((await node.etcdctl('get', 'key-7', '--print-value-only')).stdout, 'value-7\n');
      await succeeded(node.etcdctl('put', 'after', node.name));
    }
  });

const edit = (path: string, change: (bytes: Buffer) => unknown): void => {
  const bytes = readFileSync(path);
  change(bytes);
  writeFileSync(path, bytes);
};

/** Damage to one file. */
const FILE_DAMAGE: Record<string, (path: string) => void> = {
  missing: (path) => rmSync(path),
  empty: (path) => truncateSync(path),
  truncated: (path) => truncateSync(path, 9000),
  zeroed: (path) => edit(path, (bytes) => bytes.fill(0)),
  'zeroed after its start': (path) => edit(path, (bytes) => bytes.fill(0, Math.min(8192, bytes.length))),
  'partly overwritten': (path) => edit(path, (bytes) => bytes.subarray(100, 20_000).fill(0xa5)),
  'a directory': (path) => (rmSync(path), mkdirSync(path)),
};

const filesIn = (folder: string, ending: string): string[] =>
  readdirSync(folder)
    .filter((name) => name.endsWith(ending))
    .map((name) => join(folder, name));

const PARTS: Record<string, (member: string) => string[]> = {
  'the database': (path) => [join(path, 'snap/db')],
  'the WAL': (path) => filesIn(join(path, 'wal'), '.wal'),
  'each file': (path) => [...filesIn(join(path, 'snap'), ''), ...filesIn(join(path, 'wal'), '.wal')],
};

test('installs a rescue over files with any damage, and keeps them', needs('flock'), async (t) => {
  const directory = scratch(t);
  const volume = join(directory, 'volume');
  assertDone(await runCommand(['restore', memberDir('3.6'), '--all-members=out'], { directory }));
  for (const [part, list] of Object.entries(PARTS))
    for (const [state, damage] of Object.entries(FILE_DAMAGE))
      await t.test(`${part} is ${state}`, async () => {
        rmSync(volume, { recursive: true, force: true });
        cpSync(memberDir('3.6'), join(volume, 'member'), { recursive: true });
        list(join(volume, 'member')).forEach((path) => damage(path));
        const words = ['member', 'install', 'out/m3.6.etcd', '--data-dir=volume', '--yes'];
        const result = await runCommand(words, { directory });
        assertDone(result);
        assert.match(readdirSync(volume).sort().join(), /^member,member\.old-\w+$/);
        if (part === 'each file' && state === 'zeroed') assert.match(result.stdout, /unknown whether it has/);
      });
});
