/**
 * Replays the facts in `states`, and compares the output with the text beside each. The facts were recorded from real
 * etcd. In those named `edited-`, a field was then changed by hand. `ETCDKIT_GOLDEN=write` rewrites the texts.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { diagnose } from '../../../src/host/doctor/diagnosis.ts';
import type { DoctorFacts, PeerFacts } from '../../../src/host/doctor/facts.ts';
import { parseFacts } from '../../../src/host/doctor/saved-facts.ts';
import { NEEDS, type NeedName } from '../../../src/host/doctor/gate.ts';
import { LAWS, modelOf } from '../../../src/host/doctor/model.ts';
import { findRefusal, findSource, planReplacement } from '../../../src/commands/member/replace-plan.ts';
import { projectRoot } from '../../support/project.ts';
import { diagnosisText, examine } from '../../support/doctor-facts.ts';

const FIRST_LINES = 15;
const FOLDER = join(projectRoot(), 'test/host/doctor/states');
const STATES = readdirSync(FOLDER)
  .filter((file) => file.endsWith('.json'))
  .map((file) => ({ name: file.slice(0, -'.json'.length), json: readFileSync(join(FOLDER, file), 'utf8') }))
  .map((state) => ({ ...state, facts: parseFacts(state.json, state.name) }));

/** Returns the steps of `member replace`, or the need at which it refuses. */
function replacementOf(facts: DoctorFacts): string {
  const [model, choices] = [modelOf(facts), { standby: false }];
  const steps = planReplacement(model, choices);
  const refusal = findRefusal(model, choices);
  return refusal ? `refused (${refusal.need})` : steps.join(', ') || 'nothing to do';
}

for (const { name, facts } of STATES)
  test(`prints the expected text for ${name}`, () => {
    const text = `${diagnosisText(diagnose(facts))}----\nmember replace: ${replacementOf(facts)}\n`;
    const path = join(FOLDER, `${name}.txt`);
    if (process.env['ETCDKIT_GOLDEN'] === 'write') writeFileSync(path, text);
    assert.equal(text, readFileSync(path, 'utf8'));
    assert.doesNotMatch(text, /^ {5}(?:#|\S.*\b(?:for|while|until) )/m);
    const restoreAt = text.split('\n').findIndex((line) => /^ {5}etcdkit member restore/.test(line));
    assert.ok(restoreAt < FIRST_LINES, `its first command is in line ${restoreAt + 1}`);
  });

/** Returns the decisions in all states, without their reasons. */
const listDecisions = (): unknown[] =>
  STATES.map(({ facts }) => {
    const { cause, steps } = diagnose(facts);
    return [cause?.id, steps.flatMap(({ commands }) => commands), replacementOf(facts).replace(/ \(.*/, '')];
  });

for (const [name, law] of Object.entries(LAWS))
  test(`decides otherwise in some state without the law ${name}`, (t) => {
    const expected = listDecisions();
    t.mock.method(law, 'check', () => undefined);
    assert.notDeepEqual(listDecisions(), expected);
  });

for (const name of Object.keys(NEEDS) as NeedName[])
  test(`allows a further action in some state without the need ${name}`, (t) => {
    const expected = listDecisions();
    t.mock.method(NEEDS, name, () => undefined);
    assert.notDeepEqual(listDecisions(), expected);
  });

test('lets no text of the facts become a command, or a part of one', () => {
  const hostile = '     $(boom)\n     boom; `boom`';
  const textFields =
    /^(?:name|receipt|url|problem|unit|manifest|parkedPath|source|settingsPlace|dataDir|walDir|backupDir|recreate|dataOnlyHint|root|clientUrl|path|from|to|certDir|version|obstacle|untrustedPath|unobserved|lastError|duplicateUrl|deadUrl|\d+)$/;
  const isId = (text: string): boolean => /^[\da-f]{12,16}$/.test(text);
  for (const { name, json } of STATES) {
    const changed: unknown = JSON.parse(json, (key, value: unknown) =>
      typeof value === 'string' && textFields.test(key) && !isId(value) ? hostile + value : value,
    );
    const lines = diagnosisText(diagnose(parseFacts(JSON.stringify(changed), name))).split('\n');
    for (const line of lines.filter((one) => /^ {5}\S/.test(one))) {
      assert.match(
        line,
        /^ {5}(?:etcdkit|systemctl|docker|podman|kubeadm|pkill|mv|mkdir|cp|flock|chown|chgrp|chmod) /,
        name,
      );
      assert.doesNotMatch(line.replaceAll(/'[^']*'/g, ''), /boom/, name);
    }
  }
});

const factsOf = (state: string): DoctorFacts =>
  structuredClone(STATES.find(({ name }) => name === state)!.facts);

test('does not take a restored member, or one that answers, for one that has never started', () => {
  const [restored, answering] = [factsOf('systemd-never-started'), factsOf('systemd-never-started')];
  restored.store.namedIds = restored.store.members.map(({ id }) => id);
  for (const peer of answering.peers) peer.reach = 'untrusted';
  assert.deepEqual(
    [restored, answering].map((facts) => diagnose(facts).cause?.id),
    ['no-quorum', 'peer-untrusted'],
  );
});

const textOf = (facts: DoctorFacts): string => diagnosisText(diagnose(facts)).replaceAll(/\s+/g, ' ');

test('names the login first, if the data or an answer shows users', () => {
  const [byData, byAnswer] = [factsOf('systemd-nospace'), factsOf('systemd-wiped-member')];
  assert.doesNotMatch(textOf(byData) + textOf(byAnswer), /ETCDCTL_USER/);
  byData.store.hasUsers = true;
  byAnswer.peers[0]!.status!.needsLogin = true;
  for (const facts of [byData, byAnswer]) assert.match(diagnose(facts).steps[0]!.text, /export ETCDCTL_USER/);
});

const commandsIn = (facts: DoctorFacts): string[] =>
  diagnose(facts).steps.flatMap(({ commands }) => commands);

test('begins a restore with the real backups, unless member restore cannot work on the host', () => {
  const [gone, wiped] = [factsOf('wiped-beside-silent-peers'), factsOf('kubeadm-healthy')];
  gone.host.backupDir = '/backups';
  wiped.local.push({
    id: 'backup-ahead',
    level: 'warning',
    proof: ['x'],
    fix: { kind: 'restore', path: '/b.db' },
  });
  assert.deepEqual([gone, wiped].map(commandsIn), [
    ['etcdkit member restore /backups'],
    ['etcdkit member restore /b.db'],
  ]);
  gone.host.kind = wiped.host.kind = 'k3s';
  assert.deepEqual([gone, wiped].map(commandsIn), [[], []]);
});

test('prints no start for a stopped member while no other one answers', () => {
  const facts = factsOf('systemd-member-stopped');
  assert.deepEqual(commandsIn(facts), ['etcdkit member start']);
  facts.peers = facts.peers.map(({ url }) => ({ url, reach: 'silent', members: [] }));
  assert.deepEqual(commandsIn(facts), []);
  assert.match(textOf(facts), /etcdkit doctor there prints .* Only if no host has been restored/);
});

test('misses a member until it has joined with a vote, but not after it has left again', () => {
  const facts = factsOf('kubeadm-healthy');
  const awaited = facts.store.members
    .filter(({ name }) => name !== facts.settings.name)
    .map(({ name, peerUrls }) => ({
      name,
      peerUrls,
      isLearner: false,
      receipt: `${name}.r`,
      needsPeer: false,
    }));
  facts.host.awaited = { path: '/record', members: awaited };
  assert.equal(diagnose(facts).verdict, 'HEALTHY');
  const lists = [facts.store, ...facts.peers];
  const join = ['etcdkit member replace --copy-from h1 --stopped h3.r'];
  for (const { members } of lists) members.find(({ name }) => name === 'h3')!.isLearner = true;
  assert.deepEqual(commandsIn(facts), join);
  for (const list of lists) list.members = list.members.filter(({ name }) => name !== 'h3');
  facts.peers = facts.peers.filter(({ url }) =>
    facts.store.members.some(({ peerUrls }) => peerUrls.includes(url)),
  );
  assert.deepEqual([diagnose(facts).cause?.id, commandsIn(facts)], ['members-missing', join]);
  facts.store.removedIds = ['abc'];
  assert.equal(diagnose(facts).verdict, 'HEALTHY');
});

test('registers a URL that adds TLS, and none that gives it up', () => {
  const commandsFor = (registered: string, wanted: string): string => {
    const facts = factsOf('new-peer-port');
    facts.deadUrl = facts.deadUrl!.replace(/^\w+/, registered);
    facts.settings.peerUrls = facts.settings.peerUrls.map((url) => url.replace(/^\w+/, wanted));
    return diagnose(facts)
      .steps.flatMap(({ commands }) => commands)
      .join();
  };
  assert.match(commandsFor('http', 'https'), /member update \w+ --peer-urls https:/);
  assert.equal(commandsFor('https', 'http'), '');
});

test('has a full learner shrunk before the alarm is cleared', () => {
  const facts = factsOf('systemd-nospace');
  const [{ url }] = facts.peers as [PeerFacts];
  for (const { members } of [facts.store, ...facts.peers])
    members.find(({ peerUrls }) => peerUrls.includes(url))!.isLearner = true;
  assert.match(textOf(facts), /defrag --cluster 2\. The learner .* 3\. Clear the alarm/);
});

test('claims only those settings of the cluster that it has seen', () => {
  const facts = factsOf('systemd-nospace');
  facts.settings.hasAutoCompaction = true;
  facts.status!.role = 'follower';
  facts.peers[0]!.status!.quotaBytes *= 2;
  assert.match(textOf(facts), /quotas of the members differ.*is on here, but only .* of the leader counts/);
  for (const { status } of [facts, ...facts.peers]) status!.quotaBytes = 0;
  assert.match(textOf(facts), /it reports no quota/);
  assert.doesNotMatch(textOf(facts), /below their quotas/);
});

test('does not call a copy of another cluster better because of its revision', () => {
  const facts = factsOf('systemd-wiped-member');
  facts.store.betterCopy = { path: '/old/member', revision: 1e9, clusterId: facts.peers[0]!.clusterId };
  assert.match(textOf(facts), /at revision 1000000000 .* move that data into place/);
  facts.store.betterCopy.clusterId = 'abc';
  assert.match(textOf(facts), /another cluster, abc/);
  assert.doesNotMatch(textOf(facts), /1000000000|into place/);
});

test('--copy-from takes the name, the id or the peer URL of a member', () => {
  const model = modelOf(factsOf('systemd-wiped-member'));
  const source = model.serving[0]!;
  const { name, id } = model.members.find(({ peerUrls }) => peerUrls.includes(source.url))!;
  for (const copyFrom of [name, id, source.url]) assert.equal(findSource(model, { copyFrom }), source);
  assert.equal(findSource(model, {}), undefined);
});

test('rejects facts of another shape without quoting them', () => {
  const { json } = STATES.find(({ name }) => name === 'single-stopped')!;
  const messages = {
    hunter2: /it is not a JSON object$/,
    '{}': /facts is missing or invalid$/,
    [json.replace(/"revision": ?\d+/, '"revision": "hunter2"')]:
      /facts.store.revision is missing or invalid$/,
  };
  for (const [text, message] of Object.entries(messages))
    assert.throws(() => parseFacts(text, 'f'), { code: 'usage', message });
});

/** The commands that end or load a member without a check of their own. */
const UNGUARDED =
  /systemctl (?:stop|restart)|(?:docker|podman) (?:stop|restart)|member stop|mv \S+manifests\/etcd\.yaml |hashkv|compaction/;

test('prints no command that can cost the quorum while a voter is down, unless it says so', () => {
  let stateCount = 0;
  for (const { name, facts } of STATES)
    for (const { url } of modelOf(facts).serving) {
      const silent: PeerFacts = { url, reach: 'silent', members: [], problem: 'no answer in time' };
      const degraded = { ...facts, peers: facts.peers.map((peer) => (peer.url === url ? silent : peer)) };
      const { serving, quorum, data, entry } = modelOf(degraded);
      const isNeeded =
        facts.status?.reads && data === 'own' && !entry?.isLearner && serving.length + 1 === quorum;
      if (!isNeeded) continue;
      stateCount++;
      const { cause, steps } = diagnose(degraded);
      if (cause?.id === 'nospace' && steps.some(({ text }) => text.includes('would end the quorum')))
        continue;
      assert.doesNotMatch(steps.flatMap(({ commands }) => commands).join('\n'), UNGUARDED, name);
    }
  assert.ok(stateCount > 20, `only ${stateCount} states`);
});

test('names the member of an alarm, and clears that of a removed one as the runbook does', () => {
  const facts = factsOf('corrupt-alarm-on-a-degraded-cluster');
  const blame = (memberId: string): string => {
    for (const { status } of [facts, ...facts.peers])
      if (status) status.alarms = [{ type: 'corrupt', memberId }];
    return textOf(facts);
  };
  const { id, name } = facts.store.members[0]!;
  assert.match(blame(id), new RegExp(`alarm names ${name} .*not safe to clear`));
  assert.match(blame('dead'), /member dead, which was removed.*Clear the alarm: .* alarm disarm/);
});

test('does not warn against clearing an alarm that only needs that', () => {
  const facts = factsOf('systemd-nospace');
  assert.match(textOf(facts), /Do not only clear/);
  for (const { status } of [facts, ...facts.peers]) status!.quotaBytes = 100 * status!.sizeBytes;
  assert.doesNotMatch(textOf(facts), /Do not only clear/);
});

test('names the configuration of k3s that hides its data', async (t) => {
  const { cause } = await examine(t, {
    'etc/systemd/system/k3s.service': '[Service]\nExecStart=/usr/local/bin/k3s server --cluster-init\n',
    'etc/rancher/k3s/config.yaml': 'data-dir: /data/k3s\ntls-san:\n  - "api\n',
  });
  assert.match(cause!.proof[0]!, /config\.yaml: line \d is not valid YAML/);
});
