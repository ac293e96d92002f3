import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readRequest, type RestoreOptions } from '../../../src/commands/restore/request.ts';
import { plainContext } from '../../../src/context.ts';

const read = (options: RestoreOptions) => readRequest(options, undefined, plainContext());

test('ignores no option that it cannot follow', () => {
  for (const options of [
    { allMembers: 'out', name: 'a' },
    { allMembers: 'out', dataDir: 'a' },
    { allMembers: 'out', walDir: 'a' },
    { allMembers: 'out', initialAdvertisePeerUrls: 'http://a:2380' },
    { quick: true },
    { bumpRevision: 5 },
    { bumpRevision: '-5', markCompacted: true },
    { bumpRevision: 'auto', markCompacted: false },
    { markCompacted: true },
  ])
    assert.throws(() => read(options), { code: /^usage/ }, JSON.stringify(options));
});

test('leaves out the check of the pages only on request', () => {
  const layouts = [{}, { preserveLayout: true }, { preserveLayout: true, quick: true }].map(read);
  assert.deepEqual(
    layouts.map(({ layout }) => layout),
    [undefined, 'preserved', 'quick'],
  );
});

test('takes all peer URLs of its member from the cluster, and none of a longer name', () => {
  const { target } = read({ name: 'a', initialCluster: 'a=http://1,ab=http://2,a=http://3' });
  assert.equal('peerUrls' in target && target.peerUrls, 'http://1,http://3');
});
