/** The `lease` commands of `ctl`. */
import { decodeString } from '../../base/text/go-text.ts';
import type { Renewal } from '../../client/keep-alive.ts';
import { type ResponseHeader, responseHeader } from '../../format/proto/kvpb.ts';
import { API } from '../../rpc/api.ts';
import { RpcError } from '../../rpc/status.ts';
import { writeOut, writeBuffered } from '../../ui/output.ts';
import type { ReportValue } from '../../ui/report-entry.ts';
import { defineCommand } from '../../ui/command.ts';
import type { CtlCommand } from './command.ts';
import type { Display } from './display.ts';
import { CtlError, ctlErrorText } from './exit.ts';
import { goStruct } from './go-json.ts';
import { fieldLines, jsonLine, lines, quoted } from './lines.ts';
import { parseGoInt } from './words.ts';

const ID_DIGITS = 16;

/** Formats an id like Go's `%016x`, in which a minus sign counts as a digit. */
const formatLeaseId = (id: bigint): string =>
  id < 0n ? `-${(-id).toString(16).padStart(ID_DIGITS - 1, '0')}` : id.toString(16).padStart(ID_DIGITS, '0');

const idField = ({ isHex }: Display, id: bigint): string =>
  fieldLines({ ID: isHex ? formatLeaseId(id) : id });

/** Formats a response as Go's client does, which puts the fields of the header at the top level. */
const flatJson = (header: ResponseHeader | undefined, fields: Record<string, ReportValue>): string =>
  jsonLine({ ...(header && goStruct(responseHeader, header)), ...fields });

function readLeaseId([text = '']: readonly string[]): bigint {
  const id = parseGoInt(text, 16);
  if (typeof id === 'string')
    throw new CtlError('badArguments', `bad lease ID arg (${id}), expecting ID in Hex`);
  return id;
}

const failedTo =
  (verb: string) =>
  (error: unknown): never => {
    throw error instanceof RpcError
      ? new CtlError('failed', `failed to ${verb} lease (${ctlErrorText(error)})`, { cause: error })
      : error;
  };

function badConnection(error: unknown): never {
  throw error instanceof RpcError
    ? new CtlError('badConnection', ctlErrorText(error), { cause: error })
    : error;
}

function showRenewal(display: Display, renewal: Renewal): void {
  const { header, id, ttl } = renewal;
  display.response(API.LeaseKeepAlive.response, renewal, {
    simple: () => `lease ${formatLeaseId(id)} keepalived with TTL(${ttl})\n`,
    json: () => flatJson(header, { ID: id, TTL: ttl }),
    fields: () => display.header(header) + idField(display, id) + fieldLines({ TTL: ttl }),
  });
}

export const LEASE_COMMANDS: readonly CtlCommand[] = [
  defineCommand({
    name: 'lease grant',
    summary: 'Create a lease with a TTL in seconds',
    operands: { usage: '<ttl>', min: 1, max: 1, problem: 'lease grant command needs TTL argument' },
    flags: {},
    examples: [['lease grant 60', 'create a lease for one minute']],
    async run(call) {
      const { operands, display } = call;
      const wanted = parseGoInt(operands[0]!, 10);
      if (typeof wanted === 'string') throw new CtlError('badArguments', `bad TTL (${wanted})`);
      const response = await call.request('LeaseGrant', { ttl: wanted }).catch(failedTo('grant'));
      const { header, id, ttl, error } = response;
      display.response(API.LeaseGrant.response, response, {
        simple: () => `lease ${formatLeaseId(id)} granted with TTL(${ttl}s)\n`,
        json: () => flatJson(header, { ID: id, TTL: ttl, Error: error }),
        fields: () => display.header(header) + idField(display, id) + fieldLines({ TTL: ttl }),
      });
    },
  }),
  defineCommand({
    name: 'lease revoke',
    summary: 'Revoke a lease and delete its keys',
    operands: { usage: '<lease>', min: 1, max: 1, problem: 'lease revoke command needs 1 argument' },
    flags: {},
    examples: [['lease revoke 694d77aa9e38260f', 'delete the keys of a lease now']],
    async run(call) {
      const { operands, display } = call;
      const id = readLeaseId(operands);
      const response = await call.request('LeaseRevoke', { id }).catch(failedTo('revoke'));
      display.response(API.LeaseRevoke.response, response, {
        simple: () => `lease ${formatLeaseId(id)} revoked\n`,
        fields: () => display.header(response.header),
      });
    },
  }),
  defineCommand({
    name: 'lease timetolive',
    summary: 'Show the remaining time of a lease',
    operands: {
      usage: '<lease>',
      min: 1,
      max: 1,
      problem: 'lease timetolive command needs lease ID as argument',
    },
    flags: { keys: { kind: 'boolean', text: 'List the keys of the lease' } },
    examples: [['lease timetolive 694d77aa9e38260f --keys', 'show a lease with its keys']],
    async run(call) {
      const { operands, flags, display } = call;
      const wanted = readLeaseId(operands);
      const response = await call
        .request('LeaseTimeToLive', { id: wanted, keys: flags.keys })
        .catch(badConnection);
      const { header, id, ttl, grantedTtl, keys } = response;
      const attached = flags.keys ? `, attached keys([${keys.map(decodeString).join(' ')}])` : '';
      const state =
        grantedTtl === 0n && ttl === -1n
          ? 'already expired'
          : `granted with TTL(${grantedTtl}s), remaining(${ttl}s)${attached}`;
      const encoded = keys.length === 0 ? null : keys.map((key) => Buffer.from(key).toString('base64'));
      display.response(API.LeaseTimeToLive.response, response, {
        simple: () => lines(`lease ${formatLeaseId(id)} ${state}`),
        json: () => flatJson(header, { id, ttl, 'granted-ttl': grantedTtl, keys: encoded }),
        fields: () =>
          display.header(header) +
          idField(display, id) +
          fieldLines({ TTL: ttl, GrantedTTL: grantedTtl }) +
          keys.map((key) => fieldLines({ Key: quoted(key) })).join(''),
      });
    },
  }),
  defineCommand({
    name: 'lease list',
    summary: 'List the leases',
    operands: { usage: '', min: 0, max: 0 },
    flags: {},
    examples: [['lease list', 'print the id of each lease']],
    async run(call) {
      const response = await call.request('LeaseLeases', {}).catch(badConnection);
      const ids = response.leases.map(({ id }) => id);
      call.display.response(API.LeaseLeases.response, response, {
        simple: () => lines(`found ${ids.length} leases`, ids.map(formatLeaseId)),
        json: () => flatJson(response.header, { leases: ids.map((id) => ({ id })) }),
        fields: () =>
          call.display.header(response.header) + ids.map((id) => idField(call.display, id)).join(''),
      });
    },
  }),
  defineCommand({
    name: 'lease keep-alive',
    summary: 'Renew a lease until it is revoked',
    operands: {
      usage: '<lease>',
      min: 1,
      max: 1,
      problem: 'lease keep-alive command needs lease ID as argument',
    },
    flags: { once: { kind: 'boolean', text: 'Renew the lease once and exit' } },
    examples: [['lease keep-alive 694d77aa9e38260f', 'keep the keys of a lease until Ctrl-C']],
    async run(call) {
      const { operands, flags, display } = call;
      const id = readLeaseId(operands);
      const client = await call.client();
      if (flags.once) {
        const renewal = await client.call('LeaseKeepAlive', { id }).catch(badConnection);
        if (renewal.ttl <= 0n) throw new CtlError('badConnection', 'etcdserver: requested lease not found');
        return showRenewal(display, renewal);
      }
      try {
        for await (const renewal of client.keepAlive(id)) {
          showRenewal(display, renewal);
          if (!writeBuffered('')) return;
        }
      } catch (error) {
        badConnection(error);
      }
      if (display.format === 'simple') writeOut(`lease ${formatLeaseId(id)} expired or revoked.\n`);
    },
  }),
];
