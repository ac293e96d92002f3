import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { parse } from 'yaml';
import { lockExclusive } from '../../../src/base/fs/lock.ts';
import type { K8sDeletedResult } from '../../../src/commands/k8s/deleted.ts';
import { ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import { appendTo } from '../../support/member-copy.ts';
import { put, remove } from '../../store/apply/state-machine.ts';
import { sealed, text } from '../../store/database-builder.ts';
import { runCommand } from '../../support/command.ts';
import { NEEDS_LOCKS } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';
import { databasePath, type Request, SimulatedMember } from '../../support/simulated-member.ts';
import { compact, puts, swap } from '../../support/workloads.ts';

const NAMESPACE = '/registry/namespaces/shop';
const keyOf = (name: string): string => `/registry/configmaps/shop/${name}`;
const valueOf = (name: string, day: string, metadata = {}): string =>
  JSON.stringify({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name, namespace: 'shop', ...metadata },
    data: { day },
  });

/** Writes as the API server does. */
class Writer {
  readonly member: SimulatedMember;

  constructor(member: SimulatedMember) {
    this.member = member;
  }

  revisionOf(name: string): number {
    return this.member.applier.keys.heads({ key: text(keyOf(name)), end: undefined })[0]?.modRevision ?? 0;
  }

  write(name: string, day: string, expected = this.revisionOf(name), metadata = {}): void {
    this.member.apply(swap(keyOf(name), valueOf(name, day, metadata), expected));
  }

  delete(name: string): void {
    const { txn } = swap(keyOf(name), '', this.revisionOf(name));
    const success = [{ requestDeleteRange: { key: text(keyOf(name)) } }];
    this.member.apply({ txn: { ...txn, success } });
  }
}

interface Story {
  inGap?(writer: Writer): void;
  inWal(writer: Writer, old: { night: number; gap: number }): void;
  /** The value of `app` that must come back. */
  day: string;
}

/** Returns a backup with `app` and `quiet`, and a member that has deleted and compacted their namespace since. */
async function tell(t: TestContext, story: Story, { hasGap = true, first = 'kept' } = {}) {
  const member = await SimulatedMember.start(t);
  const writer = new Writer(member);
  const namespace = (name: string): Request =>
    put(
      `/registry/namespaces/${name}`,
      JSON.stringify({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } }),
    );
  member.apply(put('first', first), ...['default', 'kube-system', 'shop'].map(namespace));
  writer.write('quiet', 'night');
  writer.write('app', 'night');
  const night = writer.revisionOf('app');
  const backup = join(scratch(t), 'night.db');
  writeFileSync(backup, sealed(await member.commit()));
  story.inGap?.(writer);
  const gap = writer.revisionOf('app');
  member.apply(...puts(20));
  const firstIndex = hasGap ? member.lastIndex : 1;
  member.apply(...puts(2));
  story.inWal(writer, { night, gap });
  writer.write('new', 'today');
  for (const name of ['app', 'new', 'quiet']) if (writer.revisionOf(name) > 0) writer.delete(name);
  member.apply(remove(NAMESPACE), ...puts(1));
  member.apply(compact(member.revision));
  return { backup, dataDir: await member.directory({ firstIndex }) };
}

/** Returns the value of each ConfigMap that the command writes. */
async function extract(t: TestContext, words: readonly string[], exitCode: number): Promise<unknown> {
  const directory = scratch(t);
  const result = await runCommand(words, { directory });
  assert.equal(result.exitCode, exitCode, result.stdout + result.stderr);
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const maps = names
    .filter((name) => /configmaps.*\.yaml$/.test(name))
    .map(
      (name) =>
        parse(readFileSync(join(directory, name), 'utf8')) as {
          metadata: { name: string };
          data: { day: string };
        },
    );
  return Object.fromEntries(maps.map(({ metadata, data }) => [metadata.name, data.day]));
}

async function assertBringsBack(t: TestContext, inputs: { backup: string; dataDir: string }, app: string) {
  const { exitCode, stdout, stderr } = await runCommand([
    'k8s',
    'deleted',
    inputs.backup,
    inputs.dataDir,
    '--json',
  ]);
  assert.equal(exitCode, 3, stdout + stderr);
  assert.ok(stderr.includes(inputs.backup), stderr);
  const { incidents, laterVersionCount } = JSON.parse(stdout) as K8sDeletedResult;
  assert.equal(laterVersionCount, app === 'night' ? 1 : 2);
  const words = incidents[0]!.command!.split(' ').slice(1);
  assert.deepEqual(await extract(t, words, 3), { app, new: 'today', quiet: 'night' });
}

const changeInGap: Story['inGap'] = (writer) => writer.write('app', 'morning');
const UPDATE: Story = { inGap: changeInGap, inWal: (writer) => writer.write('app', 'noon'), day: 'noon' };

const STORIES: Record<string, Story> = {
  'an update': UPDATE,
  'the first of two updates of one version': {
    inGap: changeInGap,
    inWal(writer, { gap }) {
      writer.write('app', 'noon');
      writer.write('app', 'never', gap);
    },
    day: 'noon',
  },
  'no update that has missed a write in the gap': {
    inGap: changeInGap,
    inWal: (writer, { night }) => writer.write('app', 'never', night),
    day: 'night',
  },
  'no update that expects a future revision': {
    inWal: (writer) => writer.write('app', 'never', 1e6),
    day: 'night',
  },
  'no creation of an object that exists': {
    inWal: (writer) => writer.write('app', 'never', 0),
    day: 'night',
  },
  'no such creation before a deletion by etcdctl': {
    inWal(writer) {
      writer.write('app', 'never', 0);
      writer.member.apply(remove(keyOf('app')));
    },
    day: 'night',
  },
  'a creation after a deletion in the gap': {
    inGap: (writer) => writer.delete('app'),
    inWal: (writer) => writer.write('app', 'again'),
    day: 'again',
  },
  'the content from the gap that a request to delete repeats': {
    inGap: changeInGap,
    inWal: (writer, { gap }) =>
      writer.write('app', 'morning', gap, { deletionTimestamp: '2026-03-02T09:00:00Z' }),
    day: 'morning',
  },
  'no write of a finalizer': {
    inWal(writer) {
      writer.write('app', 'noon');
      writer.write('app', 'cleaned', undefined, { deletionTimestamp: '2026-03-02T09:00:00Z' });
    },
    day: 'noon',
  },
};

for (const [what, story] of Object.entries(STORIES))
  test(`behind a gap, takes ${what}, and names the backup`, async (t) => {
    await assertBringsBack(t, await tell(t, story), story.day);
  });

test('takes the versions behind a gap from a running member', NEEDS_LOCKS, async (t) => {
  const inputs = await tell(t, UPDATE);
  using _ = await lockExclusive(databasePath(inputs.dataDir), { timeoutMs: 0 });
  await assertBringsBack(t, inputs, 'noon');
});

test('without a gap, extracts the last versions, or those of a point, and exits with 0', async (t) => {
  const { backup, dataDir } = await tell(t, UPDATE, { hasGap: false });
  const words = ['k8s', 'extract', backup, '--missing-from', dataDir, '-o', 'out'];
  assert.deepEqual(await extract(t, words, 0), { app: 'noon', new: 'today', quiet: 'night' });
  assert.deepEqual(await extract(t, [...words, '--rev', '7'], 0), { app: 'night', quiet: 'night' });
});

for (const hasGap of [true, false])
  test(`refuses a backup of another history ${hasGap ? 'across' : 'without'} a gap`, async (t) => {
    const { dataDir } = await tell(t, UPDATE, { hasGap });
    const { backup } = await tell(t, UPDATE, { first: 'other' });
    assert.deepEqual(
      await extract(t, ['k8s', 'extract', backup, '--missing-from', dataDir, '-o', 'out'], 4),
      {},
    );
  });

test('refuses the backup from before a wipe, although the new WAL is whole', async (t) => {
  const { backup } = await tell(t, UPDATE);
  const wiped = await SimulatedMember.start(t);
  wiped.apply(put(keyOf('other'), valueOf('other', 'today')), ...puts(20));
  const dataDir = await wiped.directory();
  assert.equal((await runCommand(['k8s', 'deleted', backup, dataDir])).exitCode, 4);
  assert.equal((await runCommand(['k8s', 'deleted', backup, dataDir, '--since', '1h'])).exitCode, 2);
});

test('does not call the source of a restore another history, although the ids and the indexes are new', async (t) => {
  const { backup } = await tell(t, UPDATE);
  const dataDir = join(scratch(t), 'data');
  await runCommand(['restore', backup, '--data-dir', dataDir]);
  appendTo(dataDir, (writer) => {
    const data = internalRaftRequest.encode({ header: { id: 1n }, ...remove(keyOf('app')) });
    writer.entry({ index: 2, term: 2, type: ENTRY_TYPE.normal, data });
    writer.state({ term: 2, vote: 0n, commit: 2 });
  });
  const { exitCode, stdout, stderr } = await runCommand(['k8s', 'deleted', backup, dataDir]);
  assert.equal(exitCode, 3, stderr);
  assert.match(stdout, /ConfigMap +app/);
});
