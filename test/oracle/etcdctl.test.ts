// Compares etcdctl's output, exit codes and errors for the server under test and real etcd 3.6, ignoring ids, durations
// and file sizes. etcdctl 3.6 runs all scripts; 3.5 and 3.7 run the smoke scripts.
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { verify } from '../../src/check/verify.ts';
import { scratch } from '../support/scratch.ts';
import { fullOnly, isFull } from '../support/tier.ts';
import { ask, BUILT_VERSIONS, etcdctl, getAll, skipReason } from './etcd.ts';
import { SCRIPTS } from './etcdctl-scripts.ts';
import { differentLines, transcript } from './etcdctl-transcript.ts';
import { untilStorageVersion } from './healthy.ts';
import { ownServerSkip, startBoth, subjectSkip } from './subject.ts';

const DIFFERENCES_SHOWN = 6;

for (const version of BUILT_VERSIONS) {
  const skip = subjectSkip || skipReason(version);
  for (const [name, script] of Object.entries(SCRIPTS)) {
    if (version !== '3.6' && !script.isSmoke && !isFull) continue;
    test(`etcdctl ${version} sees no difference: ${name}`, { skip }, async (t) => {
      const folder = scratch(t);
      const options = { args: script.serverArgs ?? [] };
      const { real, subject } = await startBoth(t, folder, options);
      // etcd writes its storage version some time after its start, and this script prints it.
      if (name === 'endpoint') await untilStorageVersion(real, '3.6.0');
      const [theirs, ours] = await Promise.all(
        [real, subject].map((server, side) =>
          transcript(version, server, script, join(folder, `files-${side}`)),
        ),
      );
      const different = differentLines(theirs!, ours!);
      assert.deepEqual(different.slice(0, DIFFERENCES_SHOWN), [], `${different.length} commands differ`);
      if (name === 'snapshot') {
        const report = await verify(join(folder, 'files-1', 'saved.db'));
        assert.ok(report.verdict.startsWith('GOOD'), JSON.stringify(report.findings));
      }
    });
  }
}

test('etcdctl 3.6 mirrors the server under test into real etcd', { skip: subjectSkip }, async (t) => {
  const folder = scratch(t);
  const { real, subject } = await startBoth(t, folder);
  for (const key of ['m/1', 'm/2', 'n']) await ask(subject, ['put', key, `value of ${key}`]);
  const control = new AbortController();
  t.after(() => control.abort());
  const mirroring = etcdctl('3.6', ['make-mirror', real.endpoint, '--prefix=m/'], {
    endpoint: subject.endpoint,
    interrupt: control.signal,
    timeoutMs: 50_000,
  });
  const texts = async (): Promise<string[]> =>
    (await getAll(real)).kvs.map(({ key, value }) => `${key.toString()}=${value.toString()}`);
  const until = async (expected: readonly string[]): Promise<void> => {
    const deadline = Date.now() + 15_000;
    while ((await texts()).join() !== expected.join() && Date.now() < deadline) await delay(100);
    assert.deepEqual(await texts(), expected);
  };
  await until(['m/1=value of m/1', 'm/2=value of m/2']);
  await ask(subject, ['put', 'm/3', 'later']);
  await ask(subject, ['del', 'm/1']);
  await until(['m/2=value of m/2', 'm/3=later']);
  control.abort();
  await mirroring;
});

test('rejects adding a member with an explanation', { skip: subjectSkip || ownServerSkip }, async (t) => {
  const { subject } = await startBoth(t, scratch(t));
  const args = ['member', 'add', 'second', '--peer-urls=http://127.0.0.1:1'];
  const { code, stderr } = await etcdctl('3.6', args, { endpoint: subject.endpoint });
  assert.notEqual(code, 0);
  assert.match(stderr, /one member/);
  assert.match((await ask(subject, ['member', 'list'])).stdout, /^[^\n]+\n$/);
});

test('etcdctl 3.6 checks performance and data scale', { skip: subjectSkip || fullOnly }, async (t) => {
  const { subject } = await startBoth(t, scratch(t));
  for (const args of [
    ['check', 'perf', '--load=s'],
    ['check', 'datascale', '--load=s'],
  ]) {
    const { code, stdout, stderr } = await etcdctl('3.6', args, {
      endpoint: subject.endpoint,
      timeoutMs: 280_000,
    });
    assert.equal(code, 0, `${stdout}${stderr}`);
  }
});
