/** The `endpoint` commands of `ctl`. They ask all endpoints at once, and print them in the given order. */
import { formatDuration } from '../../base/text/duration.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { Client } from '../../client/client.ts';
import { formatId } from '../../format/ids.ts';
import { ALARM_ACTION, ALARM_NAMES } from '../../format/proto/rpcpb.ts';
import { API, type RequestOf, type ResponseOf, type UnaryMethod } from '../../rpc/api.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import { writeError, writeOut } from '../../ui/output.ts';
import type { ReportValue } from '../../ui/report-entry.ts';
import { defineCommand } from '../../ui/command.ts';
import type { CtlCall, CtlCommand } from './command.ts';
import type { Display } from './display.ts';
import { CTL_EXIT, CtlError, ctlErrorText } from './exit.ts';
import { goStruct } from './go-json.ts';
import { fieldLines, jsonLine, listViews, quoted } from './lines.ts';
import { REPORT_FORMATS } from './formats.ts';

const FLAGS = { cluster: { kind: 'boolean', text: 'Ask every member of the cluster' } } as const;

type Call = CtlCall<typeof FLAGS>;
type Answer<M extends UnaryMethod> = ResponseOf<M> & { endpoint: string };

interface Health {
  endpoint: string;
  took: string;
  /** Empty if the endpoint is healthy. */
  error: string;
}

async function listEndpoints(
  client: Client,
  { flags }: Call,
  linearizable = true,
): Promise<readonly string[]> {
  if (!flags.cluster) return client.endpoints;
  try {
    const { members } = await client.call('MemberList', { linearizable });
    return members.flatMap(({ clientUrls }) => clientUrls);
  } catch (error) {
    throw new CtlError(
      'failed',
      `failed to fetch endpoints from etcd cluster member list: ${ctlErrorText(error as Error)}`,
    );
  }
}

/** Returns the responses of the endpoints that answer, and the errors of the others, which it also prints. */
async function askEach<M extends UnaryMethod>(
  call: Call,
  what: string,
  method: M,
  request: RequestOf<M>,
): Promise<{ answers: Answer<M>[]; errors: unknown[] }> {
  const client = await call.client({ defersLogin: call.flags.cluster });
  // The status must be available without a leader.
  const endpoints = await listEndpoints(client, call, method !== 'Status');
  const results = await Promise.allSettled(
    endpoints.map(async (endpoint) => ({ ...(await client.at(endpoint).call(method, request)), endpoint })),
  );
  const [answers, errors]: [Answer<M>[], unknown[]] = [[], []];
  for (const [at, result] of results.entries()) {
    if (result.status === 'fulfilled') answers.push(result.value);
    else {
      errors.push(result.reason);
      writeError(
        `Failed to get the ${what} of endpoint ${endpoints[at]} (${ctlErrorText(result.reason as Error)})\n`,
      );
    }
  }
  return { answers, errors };
}

/** Formats a list as JSON. Go prints an empty list as `null`. */
const jsonList = (items: readonly ReportValue[]): string => jsonLine(items.length === 0 ? null : items);

/** Checks that the member can read through the quorum, and that there are no alarms. */
async function checkHealth(client: Client, endpoint: string, { flags }: Call): Promise<Health> {
  try {
    if (flags.user) await client.at(endpoint).connect({ timeoutMs: flags['dial-timeout'] || undefined });
  } catch (cause) {
    return { endpoint, took: '', error: ctlErrorText(cause as Error) };
  }
  const began = performance.now();
  let error = '';
  try {
    await client.at(endpoint).call('Range', { key: Buffer.from('health') });
  } catch (cause) {
    // Permissions are checked after the quorum has confirmed the read.
    if (!(cause instanceof RpcError && cause.status === STATUS.permissionDenied))
      error = ctlErrorText(cause as Error);
  }
  const tookMs = performance.now() - began;
  error ||= await client
    .at(endpoint)
    .call('Alarm', { action: ALARM_ACTION.get }, { timeoutMs: flags['command-timeout'] - tookMs })
    .then(
      ({ alarms }) =>
        alarms.length === 0
          ? ''
          : `Active Alarm(s): ${alarms.map(({ alarm }) => `${ALARM_NAMES[alarm] ?? 'UNKNOWN'} `).join('')}`,
      () => 'Unable to fetch the alarm list',
    );
  return { endpoint, took: formatDuration(tookMs), error };
}

function showHealth(display: Display, list: readonly Health[]): void {
  display.show({
    ...listViews(list, {
      endpoint: ({ endpoint }) => endpoint,
      health: ({ error }) => !error,
      took: ({ took }) => took,
      error: ({ error }) => error,
    }),
    simple() {
      for (const { endpoint, took, error } of list) {
        if (error) writeError(`${endpoint} is unhealthy: failed to commit proposal: ${error}\n`);
        else writeOut(`${endpoint} is healthy: successfully committed proposal: took = ${took}\n`);
      }
    },
    json: () =>
      jsonList(
        list.map(({ endpoint, took, error }) => ({
          endpoint,
          health: !error,
          took,
          error: error || undefined,
        })),
      ),
    fields: () =>
      list
        .map(
          ({ endpoint, took, error }) =>
            `${fieldLines({ Endpoint: quoted(endpoint), Health: !error, Took: took, Error: error })}\n`,
        )
        .join(''),
  });
}

function showStatus(display: Display, list: readonly Answer<'Status'>[]): void {
  const formatFields = (status: Answer<'Status'>): string =>
    fieldLines({
      Version: quoted(status.version),
      StorageVersion: quoted(status.storageVersion),
      DBSize: status.dbSize,
      DBSizeInUse: status.dbSizeInUse,
      DBSizeQuota: status.dbSizeQuota,
      Leader: status.leader,
      IsLearner: status.isLearner,
      RaftIndex: status.raftIndex,
      RaftAppliedIndex: status.raftAppliedIndex,
      Errors: status.errors,
      Endpoint: quoted(status.endpoint),
      DowngradeTargetVersion: quoted(status.downgradeInfo?.targetVersion ?? ''),
      DowngradeEnabled: status.downgradeInfo?.enabled ?? false,
    });
  display.show({
    ...listViews(list, {
      endpoint: ({ endpoint }) => endpoint,
      id: ({ header }) => formatId(header!.memberId),
      version: ({ version }) => version,
      'storage version': ({ storageVersion }) => storageVersion,
      'db size': ({ dbSize }) => humanizeBytes(dbSize),
      'in use': ({ dbSizeInUse }) => humanizeBytes(dbSizeInUse),
      'percentage not in use': ({ dbSize, dbSizeInUse }) =>
        `${dbSize === 0 ? 0 : 100 - Math.floor((dbSizeInUse * 100) / dbSize)}%`,
      quota: ({ dbSizeQuota }) => humanizeBytes(Number(BigInt.asUintN(64, dbSizeQuota))),
      'is leader': ({ header, leader }) => leader === header!.memberId,
      'is learner': ({ isLearner }) => isLearner,
      'raft term': ({ raftTerm }) => raftTerm,
      'raft index': ({ raftIndex }) => raftIndex,
      'raft applied index': ({ raftAppliedIndex }) => raftAppliedIndex,
      errors: ({ errors }) => errors.join(', '),
      'downgrade target version': ({ downgradeInfo }) => downgradeInfo?.targetVersion ?? '',
      'downgrade enabled': ({ downgradeInfo }) => downgradeInfo?.enabled ?? false,
    }),
    json: () =>
      jsonList(
        list.map((status) => ({ Endpoint: status.endpoint, Status: goStruct(API.Status.response, status) })),
      ),
    fields: () => list.map((status) => `${display.header(status.header)}${formatFields(status)}\n`).join(''),
  });
}

function showHashes(display: Display, list: readonly Answer<'HashKV'>[]): void {
  const formatFields = ({ header, endpoint, hash, hashRevision }: Answer<'HashKV'>): string =>
    `${display.header(header)}${fieldLines({ Endpoint: quoted(endpoint), Hash: hash, HashRevision: hashRevision })}\n`;
  display.show({
    ...listViews(list, {
      endpoint: ({ endpoint }) => endpoint,
      hash: ({ hash }) => hash,
      'hash revision': ({ hashRevision }) => hashRevision,
    }),
    json: () =>
      jsonList(
        list.map((answer) => ({ Endpoint: answer.endpoint, HashKV: goStruct(API.HashKV.response, answer) })),
      ),
    fields: () => list.map(formatFields).join(''),
  });
}

export const ENDPOINT_COMMANDS: readonly CtlCommand[] = [
  defineCommand({
    name: 'endpoint health',
    summary: 'Check that each endpoint has a quorum and no alarms',
    operands: { usage: '', min: 0, max: 0 },
    flags: FLAGS,
    formats: REPORT_FORMATS,
    examples: [['endpoint health --cluster', 'check all members']],
    async run(call) {
      const client = await call.client({ defersLogin: true });
      const endpoints = await listEndpoints(client, call);
      const list = await Promise.all(endpoints.map((endpoint) => checkHealth(client, endpoint, call)));
      showHealth(call.display, list);
      if (list.some(({ error }) => error)) throw new CtlError('failed', 'unhealthy cluster');
    },
  }),
  defineCommand({
    name: 'endpoint status',
    summary: 'Show the version, size and raft position of each endpoint',
    operands: { usage: '', min: 0, max: 0 },
    flags: FLAGS,
    formats: REPORT_FORMATS,
    examples: [['endpoint status --cluster -w table', 'find the leader']],
    async run(call) {
      const { answers, errors } = await askEach(call, 'status', 'Status', {});
      showStatus(call.display, answers);
      return errors.length === 0 ? CTL_EXIT.good : CTL_EXIT.failed;
    },
  }),
  defineCommand({
    name: 'endpoint hashkv',
    summary: 'Show the hash of the key history of each endpoint',
    operands: { usage: '', min: 0, max: 0 },
    flags: {
      ...FLAGS,
      rev: { kind: 'integer', default: '0', text: 'Hash up to this revision; 0 means the newest' },
    },
    formats: REPORT_FORMATS,
    examples: [['endpoint hashkv --cluster --rev 1200', 'compare the members at one revision']],
    async run(call) {
      const { answers, errors } = await askEach(call, 'hash', 'HashKV', { revision: BigInt(call.flags.rev) });
      showHashes(call.display, answers);
      if (errors.length > 0) throw errors.at(-1);
    },
  }),
];
