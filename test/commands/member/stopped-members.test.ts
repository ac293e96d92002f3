import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { findLastWrite, type WritePlace } from '../../../src/check/last-write.ts';
import { examineWal } from '../../../src/check/later-writes.ts';
import type { OldCluster } from '../../../src/commands/member/old-data.ts';
import { encodeReceipt, type Receipt, tagOfId, tagOfUrl } from '../../../src/commands/member/receipt.ts';
import {
  accountFor,
  assertSilent,
  assertStillStopped,
  describeGivenUp,
  judgeRescue,
  placeReceipt,
  type StoppedMember,
} from '../../../src/commands/member/stopped-members.ts';
import type { SourceRecord } from '../../../src/datadir/source-record.ts';
import type { Member } from '../../../src/format/proto/member-json.ts';
import type { DoctorFacts, PeerFacts } from '../../../src/host/doctor/facts.ts';
import { SimulatedMember, walPath } from '../../support/simulated-member.ts';

const MINUTE_MS = 60_000;
const urlOf = (number: number): string => `http://h${number}:2380`;

const memberOf = (number: number): Member => ({
  id: BigInt(number),
  name: `h${number}`,
  peerUrls: [urlOf(number), `${urlOf(number)}/second`],
  clientUrls: [],
  isLearner: false,
});

const receiptOf = (number: number, over: Partial<Receipt> = {}): Receipt => ({
  name: `h${number}`,
  urlTag: tagOfUrl(urlOf(number)),
  timeMs: Date.now(),
  data: 'whole',
  memberTag: tagOfId(String(number)),
  clusterTag: tagOfId('c1'),
  revision: 10,
  lastWrite: undefined,
  ...over,
});

const stoppedOf = (number: number, over: Partial<Receipt> = {}): StoppedMember => ({
  ...memberOf(number),
  receipt: '',
  needsPeer: false,
  parsed: receiptOf(number, over),
});

const FACTS = { settings: { peerUrls: memberOf(1).peerUrls }, peers: [] } as unknown as DoctorFacts;
const OLD: OldCluster = {
  clusterId: 0xc1n,
  members: [1, 2, 3].map(memberOf),
  peers: [2, 3].map(memberOf),
  unstarted: [],
};

function account(receipts: Receipt[], gone: string[] = [], old: Partial<OldCluster> = {}) {
  return accountFor({ ...OLD, ...old }, { stopped: receipts.map(encodeReceipt), gone }, FACTS);
}

test('misses each old member that has run, and has neither a receipt nor --gone', () => {
  const rows: Array<[string, Parameters<typeof account>, string]> = [
    ['no claim', [[]], 'h2,h3'],
    ['the second is gone', [[], ['h3']], 'h2'],
    ['both are gone', [[], ['h3', urlOf(2)]], ''],
    ['a receipt with only the URL', [[receiptOf(2, { data: 'none' })]], 'h3'],
    ['a receipt with only the id', [[receiptOf(2, { urlTag: 1 })]], 'h3'],
    ['a receipt with only the name', [[receiptOf(4, { name: 'h2' })]], 'h2,h3'],
    ['one has never started', [[], [], { unstarted: [memberOf(9), memberOf(3)] }], 'h2'],
    ['a member whose id is unknown', [[receiptOf(0)], [], { peers: [{ ...memberOf(2), id: 0n }] }], 'h2'],
  ];
  for (const [what, claims, expected] of rows) {
    const names = account(...claims).missing.map(({ name }) => name);
    assert.equal(names.join(), expected, what);
  }
});

test('takes a receipt within an hour of this clock, and only one claim for a member', (t) => {
  const now = Date.UTC(2027, 0);
  t.mock.timers.enable({ apis: ['Date'], now });
  const aged = (minutes: number): Receipt => receiptOf(2, { timeMs: now - minutes * MINUTE_MS });
  for (const minutes of [60, -60]) assert.equal(account([aged(minutes)]).stopped.length, 1);
  const rows: Array<[Parameters<typeof account>, RegExp]> = [
    [[[receiptOf(3), aged(61)]], /older than an hour/],
    [[[aged(-61)]], /from the future/],
    [[[receiptOf(1)]], /that of this host/],
    [[[receiptOf(2)], ['h3', 'h2']], /--gone cannot name it too/],
    [[[receiptOf(2), receiptOf(2, { name: 'renamed' })]], /two receipts/],
    [[[receiptOf(4), receiptOf(4)]], /two receipts/],
    [[[receiptOf(4)], [], { clusterId: undefined }], /of another cluster/],
  ];
  for (const [claims, reason] of rows) assert.throws(() => account(...claims), reason);
});

test('a join needs the URL of this host unless its own whole data has it', () => {
  const needsPeer = (over: Partial<Receipt>): boolean | undefined =>
    account([receiptOf(2, over)]).stopped[0]!.needsPeer;
  assert.deepEqual(
    [needsPeer({}), needsPeer({ data: 'damaged' }), needsPeer({ clusterTag: tagOfId('c2') })],
    [false, true, true],
  );
});

test('any answer of any peer refuses a restore', () => {
  const silent: PeerFacts = { url: urlOf(2), reach: 'silent', members: [] };
  assertSilent(OLD.peers, { ...FACTS, peers: [silent] });
  for (const reach of ['answers', 'untrusted', 'expired'] as const)
    for (const url of [urlOf(3), urlOf(9)]) {
      const peers = [silent, { ...silent, url, reach }];
      assert.throws(() => assertSilent(OLD.peers, { ...FACTS, peers }), /still runs/);
    }
});

const SOURCE: SourceRecord = {
  isRescue: true,
  clusterId: 'c1',
  members: ['1', '2'].map((id) => ({ id, name: '', peerUrls: [] })),
  term: 3,
  index: 20,
  revision: 10,
  hostname: 'h1',
  paths: [],
};

const endingAt = (term: number, index: number): Partial<Receipt> => ({
  lastWrite: { term, index, digest: 1, committed: undefined },
});

test('a receipt is kept only if its data is absent, or whole and of this history', () => {
  const rows: Array<[Receipt, Partial<SourceRecord>, WritePlace]> = [
    [receiptOf(2), {}, 'kept'],
    [receiptOf(2, { data: 'none', clusterTag: 0 }), {}, 'kept'],
    [receiptOf(2, { clusterTag: 0 }), {}, 'unknown'],
    [receiptOf(2, { data: 'damaged' }), {}, 'unknown'],
    [receiptOf(2, { data: 'damaged', ...endingAt(3, 21) }), {}, 'ahead'],
    [receiptOf(2), { clusterId: 'c2' }, 'foreign'],
    [receiptOf(2), { clusterId: undefined }, 'kept'],
    [receiptOf(3), { clusterId: undefined }, 'foreign'],
  ];
  assert.deepEqual(
    rows.map(([receipt, source]) => placeReceipt(receipt, { ...SOURCE, ...source }, undefined)),
    rows.map(([, , place]) => place),
  );
});

test('damaged data may have later writes, although the source holds its last known one', async (t) => {
  const member = await SimulatedMember.start(t);
  const { wal } = (await examineWal(walPath(await member.directory()), new Pacer()))!;
  const place = (data: Receipt['data']): WritePlace =>
    placeReceipt(receiptOf(2, { data, lastWrite: findLastWrite(wal, 0) }), SOURCE, wal);
  assert.deepEqual([place('whole'), place('damaged')], ['kept', 'unknown']);
});

test('a rescue names the member that is furthest ahead, by term and then by index', () => {
  const stopped = [endingAt(3, 90), endingAt(4, 30), endingAt(4, 31), endingAt(4, 29)].map((end, at) =>
    stoppedOf(at + 2, end),
  );
  assert.throws(() => judgeRescue(stopped, ['ahead', 'ahead', 'ahead', 'ahead'], true), /h4 has later/);
  assert.throws(() => judgeRescue(stopped, ['unknown', 'ahead', 'kept', 'kept'], true), /h3 has later/);
  assert.throws(() => judgeRescue(stopped, ['kept', 'kept', 'kept', 'unknown']), /h5 may have later/);
  assert.equal(judgeRescue(stopped, ['kept', 'foreign', 'unknown', 'unknown'], true).length, 3);
});

test('the restore of a backup names the most revisions that it gives up, and each other history', () => {
  const { sentences, knownNames } = describeGivenUp(
    [
      stoppedOf(2, { revision: 9 }),
      stoppedOf(3, { revision: 11 }),
      stoppedOf(4, { revision: undefined }),
      stoppedOf(5, { revision: 99, clusterTag: tagOfId('c2') }),
      stoppedOf(6, { clusterTag: 0 }),
      stoppedOf(7, { data: 'none' }),
    ],
    SOURCE,
  );
  assert.match(sentences.join('\n'), /^.* 1 revision that h3 has after 10\n.* all data of h5, which .*$/);
  assert.deepEqual(knownNames, ['h2', 'h3']);
  assert.deepEqual(describeGivenUp([stoppedOf(2)], SOURCE).sentences, []);
});

test('a host is still stopped only if one of its own URLs refuses the connection', () => {
  const [first, second] = memberOf(3).peerUrls as [string, string];
  const check = (refusing: string): void => {
    const peers = [urlOf(9), first, second].map((url): PeerFacts => ({
      url,
      reach: 'silent',
      members: [],
      isRefused: url === refusing,
    }));
    assertStillStopped([stoppedOf(2), stoppedOf(3)], { ...FACTS, peers });
  };
  check(second);
  assert.throws(() => check(urlOf(9)), /h3 is out of reach/);
});
