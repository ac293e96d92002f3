// Compares the commands of `ctl` that work on files with those of etcdctl 3.5.
// @needs etcd
import assert from 'node:assert/strict';
import { copyFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCommand } from '../support/command.ts';
import { fixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { etcdctl, skipReason } from './etcd.ts';

const PEER = '--initial-advertise-peer-urls http://10.0.0.1:2380';
const LINES = [
  ...['simple', 'json', 'table', 'fields', 'protobuf', 'bogus'].map(
    (format) => `snapshot status b.db -w ${format}`,
  ),
  '--endpoints :2379 --cacert absent --debug=false snapshot status b.db',
  'snapshot status',
  'snapshot status b.db b.db',
  'snapshot status absent.db',
  'snapshot restore b.db',
  'snapshot restore b.db',
  '--data-dir first --endpoints=https://127.0.0.1:0 --cert absent snapshot restore b.db -w json',
  `snapshot restore b.db --name a --data-dir= --initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380 ${PEER}`,
  'snapshot restore b.db --data-dir second --wal-dir wal --initial-cluster-token t --skip-hash-check=true',
  'snapshot restore b.db --data-dir third --bump-revision 1000 --mark-compacted --initial-memory-map-size 1048576',
  'snapshot restore b.db --data-dir none --bump-revision 1000',
  'snapshot restore b.db --data-dir none --bump-revision x',
  'snapshot restore b.db --data-dir none --name a',
  `snapshot restore b.db --data-dir none ${PEER}`,
  'snapshot restore b.db --data-dir none --all-members out',
  'snapshot restore',
  'defrag --data-dir first',
  'defrag --data-dir first other',
];
const RESTORED = ['default.etcd', 'first', 'a.etcd', 'second', 'third'];

test('ctl matches etcdctl 3.5 on files', { skip: skipReason('3.5') }, async (t) => {
  const [theirs, ours] = [scratch(t), scratch(t)];
  for (const folder of [theirs, ours]) {
    copyFileSync(fixture('snap/snap-3.5.db'), join(folder, 'b.db'));
    writeFileSync(join(folder, 'other'), '');
  }
  for (const line of LINES) {
    const args = line.split(' ');
    const real = await etcdctl('3.5', args, { cwd: theirs });
    const { exitCode, raw } = await runCommand(args, { directory: ours, programPath: 'etcdctl' });
    // For an invalid flag, etcdctl prints its usage to stdout.
    const stdout = /^NAME:/m.test(real.stdout) ? '' : real.stdout;
    assert.deepEqual([exitCode, raw.stdout.toString()], [real.code, stdout], line);
  }
  assert.deepEqual(readdirSync(ours), readdirSync(theirs));
  for (const name of RESTORED) {
    const read = async (directory: string, ...words: string[]): Promise<string> => {
      const { exitCode, stdout, stderr } = await runCommand([...words, join(name, 'member/snap/db')], {
        directory,
      });
      assert.equal(exitCode, 0, stderr);
      return stdout;
    };
    for (const words of [['member', 'ls'], ['hashkv']])
      assert.equal(await read(ours, ...words), await read(theirs, ...words), name);
  }
});
