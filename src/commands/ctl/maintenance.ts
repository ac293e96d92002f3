/** The commands `alarm`, `snapshot save` and `version` of `ctl`. */
import { TIMER_MS_MAX } from '../../base/text/duration.ts';
import { ToolError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { ALARM_ACTION, ALARM_NAMES, type AlarmMember } from '../../format/proto/rpcpb.ts';
import { API, type ResponseOf } from '../../rpc/api.ts';
import { TRAITS } from '../../store/versions.ts';
import { writeOut } from '../../ui/output.ts';
import { TOOLS_VERSION } from '../../ui/style.ts';
import { defineCommand } from '../../ui/command.ts';
import { hintSteps } from '../../base/text/step.ts';
import type { CtlCall, CtlCommand } from './command.ts';
import { clientOptions } from './connect.ts';
import type { Display } from './display.ts';
import { assertUtf8 } from './exact-arguments.ts';
import { CtlError } from './exit.ts';
import { fieldLines, lines } from './lines.ts';
import { CLIENT_FLAG_NAMES } from './global-flags.ts';

function showAlarms(display: Display, response: ResponseOf<'Alarm'>): void {
  const alarmName = (alarm: number): string | number => ALARM_NAMES[alarm] ?? alarm;
  // Protobuf's text format omits zero values.
  const formatAlarm = ({ memberId, alarm }: AlarmMember): string =>
    `${memberId ? `memberID:${memberId} ` : ''}${alarm ? `alarm:${alarmName(alarm)} ` : ''}`;
  const formatFields = ({ memberId, alarm }: AlarmMember): string =>
    `${fieldLines({ MemberID: display.isHex ? formatId(memberId) : memberId, AlarmType: alarmName(alarm) })}\n`;
  display.response(API.Alarm.response, response, {
    simple: () => lines(response.alarms.map(formatAlarm)),
    fields: () => display.header(response.header) + response.alarms.map(formatFields).join(''),
  });
}

/** Returns the deadline of a command whose duration depends on the size of the database. It has none by default. */
export const explicitTimeoutMs = ({ flags, given }: CtlCall): number | undefined =>
  given.has('command-timeout') ? flags['command-timeout'] : undefined;

async function saveBackup(call: CtlCall, output: string): Promise<void> {
  const { endpoints, ...connection } = await clientOptions(call);
  if (endpoints.length !== 1)
    throw new CtlError(
      'interrupted',
      `snapshot must be requested to one selected node, not multiple [${endpoints.join(' ')}]`,
    );
  const { fetchSnapshot } = await import('../../output/capture/fetch.ts');
  const context = await call.context();
  const timeoutMs = explicitTimeoutMs(call);
  const deadline =
    timeoutMs === undefined
      ? []
      : [AbortSignal.timeout(Math.min(Math.max(0, Math.ceil(timeoutMs)), TIMER_MS_MAX))];
  const signal = AbortSignal.any([context.signal!, ...deadline]);
  const keepsBytes = call.program === 'etcdctl';
  const options = { ...connection, endpoint: endpoints[0]!, output, canReplace: true, keepsBytes };
  const { serverVersion } = await fetchSnapshot(options, { ...context, signal }).catch((error: unknown) => {
    if (!(error instanceof ToolError)) throw error;
    if (error.code === 'interrupted' && deadline[0]?.aborted)
      throw new CtlError('interrupted', 'context deadline exceeded');
    throw new CtlError('interrupted', error.message, {
      cause: error,
      hint: hintSteps(error),
    });
  });
  const { warnWithoutLeader } = await import('../../client/member-choice.ts');
  await warnWithoutLeader(options, context);
  writeOut(lines(`Snapshot saved at ${output}`, serverVersion ? `Server version ${serverVersion}` : []));
}

export const MAINTENANCE_COMMANDS: readonly CtlCommand[] = [
  defineCommand({
    name: 'alarm list',
    summary: 'List the active alarms',
    operands: { usage: '', min: 0, max: 0, problem: 'alarm list command accepts no arguments' },
    flags: {},
    examples: [['alarm list', 'check for NOSPACE and CORRUPT']],
    async run(call) {
      showAlarms(call.display, await call.request('Alarm', { action: ALARM_ACTION.get }));
    },
  }),
  defineCommand({
    name: 'alarm disarm',
    summary: 'Clear all alarms',
    operands: { usage: '', min: 0, max: 0, problem: 'alarm disarm command accepts no arguments' },
    flags: {},
    examples: [['alarm disarm', 'allow writes again after freeing space']],
    async run(call) {
      const client = await call.client();
      const active = await client.call('Alarm', { action: ALARM_ACTION.get });
      const alarms: AlarmMember[] = [];
      for (const alarm of active.alarms)
        alarms.push(...(await client.call('Alarm', { ...alarm, action: ALARM_ACTION.deactivate })).alarms);
      // etcdctl's response has no header, which `fields` needs.
      showAlarms(call.display, call.display.format === 'fields' ? { ...active, alarms } : { alarms });
    },
  }),
  defineCommand({
    name: 'snapshot save',
    summary: 'Save a verified backup of one member',
    operands: { usage: '<file>', min: 1, max: 1, problem: 'snapshot save expects one argument <filename>' },
    flags: {},
    formats: ['simple'],
    examples: [['snapshot save backup.db', 'save a backup']],
    async run(call) {
      const { withOutputs } = await import('../../ui/output-names.ts');
      const name = call.operands[0]!;
      assertUtf8([name]);
      await withOutputs([{ name, kind: 'stream', label: 'snapshot save' }], [], () => saveBackup(call, name));
    },
  }),
  defineCommand({
    name: 'version',
    summary: 'Print the version of etcdctl that these commands match',
    operands: { usage: '', min: 0, max: 0 },
    flags: {},
    formats: ['simple'],
    unusedFlags: CLIENT_FLAG_NAMES,
    examples: [['version', 'print the versions of etcdctl and of the API']],
    run: async () =>
      writeOut(`etcdctl version: ${TRAITS[TOOLS_VERSION].release}\nAPI version: ${TOOLS_VERSION}\n`),
  }),
];
