/** The `member` commands of `ctl`, and `move-leader`. */
import type { Client } from '../../client/client.ts';
import { formatId } from '../../format/ids.ts';
import type { MemberMessage } from '../../format/proto/cluster-service.ts';
import { parseUrls } from '../../format/urls.ts';
import { API, type ResponseOf } from '../../rpc/api.ts';
import { defineCommand } from '../../ui/command.ts';
import type { CtlCommand } from './command.ts';
import type { Display } from './display.ts';
import { CtlError } from './exit.ts';
import { fieldLines, jsonLine, lines, listViews, quoted } from './lines.ts';
import { parseGoInt } from './words.ts';
import { MESSAGE_FORMATS, RESPONSE_FORMATS } from './formats.ts';

const MEMBER = { usage: '<member>', min: 1, max: 1, problem: 'member ID is not provided' };
const PEER_URLS = { kind: 'text', text: 'Peer URLs of the member, separated by commas' } as const;

const padded = (id = 0n): string => formatId(id).padStart(16);

function parseMemberId([text = '']: readonly string[]): bigint {
  const id = parseGoInt(text, 16, 'Uint');
  if (typeof id === 'string')
    throw new CtlError('badArguments', `bad member ID arg (${id}), expecting ID in Hex`);
  return id;
}

function readPeerUrls(flag: string | undefined): string[] {
  if (!flag) throw new CtlError('badArguments', 'member peer urls not provided');
  const urls = flag.split(',');
  parseUrls(urls, (message) => new CtlError('failed', message));
  return urls;
}

function showChange(
  display: Display,
  response: ResponseOf<'MemberRemove'>,
  id: bigint,
  change: string,
): void {
  display.response(API.MemberRemove.response, response, {
    simple: () => `Member ${padded(id)} ${change} cluster ${padded(response.header?.clusterId)}\n`,
  });
}

/** Returns the confirmation of `member add`, and the variables with which the new member must start. */
function addedText(
  { header, member, members }: ResponseOf<'MemberAdd'>,
  name: string,
  peerUrls: string[],
): Uint8Array {
  const { id, isLearner } = member!;
  const cluster = members.flatMap((each) =>
    each.peerUrls.map((url) => `${each.id === id ? name : each.name}=${url}`),
  );
  return lines(
    `Member ${padded(id)} added ${isLearner ? 'as learner ' : ''}to cluster ${padded(header?.clusterId)}`,
    '',
    `ETCD_NAME=${quoted(name)}`,
    `ETCD_INITIAL_CLUSTER=${quoted(cluster.join(','))}`,
    `ETCD_INITIAL_ADVERTISE_PEER_URLS=${quoted(peerUrls.join(','))}`,
    'ETCD_INITIAL_CLUSTER_STATE="existing"',
  );
}

function showMembers(display: Display, response: ResponseOf<'MemberList'>): void {
  const { header, members } = response;
  const formatFields = ({ id, name, peerUrls, clientUrls, isLearner }: MemberMessage): string =>
    fieldLines({ ID: display.isHex ? formatId(id) : id, Name: quoted(name) }) +
    peerUrls.map((url) => fieldLines({ PeerURL: quoted(url) })).join('') +
    clientUrls.map((url) => fieldLines({ ClientURL: quoted(url) })).join('') +
    `${fieldLines({ IsLearner: isLearner })}\n`;
  display.response(API.MemberList.response, response, {
    ...listViews(members, {
      id: ({ id }) => formatId(id),
      status: ({ name }) => (name === '' ? 'unstarted' : 'started'),
      name: ({ name }) => name,
      'peer addrs': ({ peerUrls }) => peerUrls.join(','),
      'client addrs': ({ clientUrls }) => clientUrls.join(','),
      'is learner': ({ isLearner }) => isLearner,
    }),
    fields: () => display.header(header) + members.map(formatFields).join(''),
    ...(display.isHex && { json: () => hexJson(response) }),
  });
}

function hexJson({ header, members }: ResponseOf<'MemberList'>): string {
  const { clusterId, memberId, raftTerm } = header!;
  return jsonLine({
    header: { cluster_id: formatId(clusterId), member_id: formatId(memberId), raft_term: raftTerm },
    members: members.map(({ id, name, peerUrls, clientUrls }) => ({
      ID: formatId(id),
      name,
      peerURLs: peerUrls,
      clientURLs: clientUrls.length === 0 ? null : clientUrls,
    })),
  });
}

/** Returns the client of the endpoint that is the leader, and its id. */
async function findLeader(client: Client): Promise<{ leader: Client; id: bigint }> {
  let failure: unknown;
  for (const endpoint of client.endpoints) {
    const leader = client.at(endpoint);
    try {
      const { header, leader: id } = await leader.call('Status', {});
      if (header?.memberId === id) return { leader, id };
    } catch (error) {
      failure ??= error;
    }
  }
  throw (
    failure ?? new CtlError('badArguments', `no leader endpoint given at [${client.endpoints.join(' ')}]`)
  );
}

export const MEMBER_COMMANDS: readonly CtlCommand[] = [
  defineCommand({
    name: 'member add',
    summary: 'Add a member, and print the settings for its first start',
    operands: { usage: '<name>', min: 1, max: Infinity, problem: 'member name not provided' },
    flags: { 'peer-urls': PEER_URLS, learner: { kind: 'boolean', text: 'Add the member without a vote' } },
    formats: MESSAGE_FORMATS,
    examples: [['member add m4 --peer-urls https://10.0.0.4:2380 --learner', 'announce a new member']],
    async run(call) {
      const { operands, flags, display } = call;
      const name = operands[0]!;
      const guesses = operands
        .filter((word) => /^http/i.test(word))
        .map((url) => `, did you mean --peer-urls=${url}`);
      if (operands.length > 1) throw new CtlError('badArguments', `too many arguments${guesses.join('')}`);
      const peerUrls = readPeerUrls(flags['peer-urls']);
      const response = await call.request('MemberAdd', { peerUrls, isLearner: flags.learner });
      display.response(API.MemberAdd.response, response, {
        simple: () => addedText(response, name, peerUrls),
      });
    },
  }),
  defineCommand({
    name: 'member remove',
    summary: 'Remove a member',
    operands: MEMBER,
    flags: {},
    formats: MESSAGE_FORMATS,
    examples: [['member remove 8e9e05c52164694d', 'remove a failed member']],
    async run(call) {
      const { operands, display } = call;
      const id = parseMemberId(operands);
      showChange(display, await call.request('MemberRemove', { id }), id, 'removed from');
    },
  }),
  defineCommand({
    name: 'member update',
    summary: 'Change the peer URLs of a member',
    operands: MEMBER,
    flags: { 'peer-urls': PEER_URLS },
    formats: MESSAGE_FORMATS,
    examples: [['member update 8e9e05c52164694d --peer-urls https://10.0.0.5:2380', 'record a new address']],
    async run(call) {
      const { operands, flags, display } = call;
      const [id, peerUrls] = [parseMemberId(operands), readPeerUrls(flags['peer-urls'])];
      showChange(display, await call.request('MemberUpdate', { id, peerUrls }), id, 'updated in');
    },
  }),
  defineCommand({
    name: 'member promote',
    summary: 'Give a learner a vote',
    operands: MEMBER,
    flags: {},
    formats: MESSAGE_FORMATS,
    examples: [['member promote 8e9e05c52164694d', 'promote a learner that has caught up']],
    async run(call) {
      const { operands, display } = call;
      const id = parseMemberId(operands);
      showChange(display, await call.request('MemberPromote', { id }), id, 'promoted in');
    },
  }),
  defineCommand({
    name: 'member list',
    summary: 'List the members',
    operands: { usage: '', min: 0, max: 0 },
    flags: {
      consistency: {
        kind: 'text',
        default: 'l',
        words: ['l', 's'],
        text: 'Read linearizably (l), or without a quorum (s)',
      },
    },
    formats: [...RESPONSE_FORMATS, 'table'],
    examples: [['member list --consistency s -w table', 'list the members without a quorum']],
    async run(call) {
      const { consistency } = call.flags;
      if (consistency !== 'l' && consistency !== 's')
        throw new CtlError('badFeature', `unknown consistency flag ${quoted(consistency)}`);
      showMembers(call.display, await call.request('MemberList', { linearizable: consistency === 'l' }));
    },
  }),
  defineCommand({
    name: 'move-leader',
    summary: 'Make another member the leader',
    operands: { usage: '<member>', min: 1, max: 1, problem: 'move-leader command needs 1 argument' },
    flags: {},
    formats: MESSAGE_FORMATS,
    examples: [['move-leader 8e9e05c52164694d', 'move the leadership before maintenance']],
    async run(call) {
      const { operands, display } = call;
      const targetId = parseGoInt(operands[0]!, 16, 'Uint');
      if (typeof targetId === 'string') throw new CtlError('badArguments', targetId);
      const { leader, id } = await findLeader(await call.client());
      display.response(API.MoveLeader.response, await leader.call('MoveLeader', { targetId }), {
        simple: () => `Leadership transferred from ${formatId(id)} to ${formatId(targetId)}\n`,
      });
    },
  }),
];
