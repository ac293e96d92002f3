/** `etcdctl get --stream` of 3.7 against real etcd 3.7 and against our server. */
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratch } from '../support/scratch.ts';
import { compactPhysically, etcdctl, type EtcdServer, skipReason } from './etcd.ts';
import { startQuick } from './healthy.ts';
import { putOp, transact } from './raw-requests.ts';
import { endAfter, isOurs, startSubject } from './subject.ts';

const FLAGS = [
  '',
  '--limit=25',
  '--rev=20',
  '--rev=2',
  '--rev=999',
  '--keys-only',
  '--count-only',
  '--order=DESCEND',
  '--min-mod-rev=5',
];

async function answersOf(server: EtcdServer): Promise<unknown[]> {
  for (let i = 0; i < 40; i++) await transact(server, [putOp(`k${i}`, `${i}`.repeat(30_000))]);
  await compactPhysically(server, 3);
  const answers = [];
  for (const flag of FLAGS) {
    const args = ['get', 'k', '--prefix', '--stream', '--write-out=fields', ...(flag ? [flag] : [])];
    const { code, stdout, stderr } = await etcdctl('3.7', args, { endpoint: server.endpoint });
    answers.push([
      flag,
      code,
      stdout.replaceAll(/^"(?:ClusterID|MemberID|RaftTerm)".*$/gm, ''),
      /^Error.*/m.exec(stderr)?.[0],
    ]);
  }
  return answers;
}

test('RangeStream answers as in etcd 3.7', { skip: skipReason('3.7') }, async (t) => {
  const real = await startQuick('3.7', { dataDir: join(scratch(t), 'data') });
  endAfter(t, () => real);
  const subject = await startSubject(
    { dataDir: join(scratch(t), 'data'), args: isOurs ? ['--emulate=3.7'] : [] },
    '3.7',
  );
  endAfter(t, () => subject);
  const expected = await answersOf(real);
  assert.match(String(expected[0]), /"Count" : 40/);
  assert.deepEqual(await answersOf(subject), expected);
});
