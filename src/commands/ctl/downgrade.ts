/** The `downgrade` commands of `ctl`. */
import { DOWNGRADE_ACTION } from '../../format/proto/maintenance-service.ts';
import { API } from '../../rpc/api.ts';
import { defineCommand } from '../../ui/command.ts';
import type { CtlCall, CtlCommand } from './command.ts';
import { CtlError } from './exit.ts';
import { MESSAGE_FORMATS } from './formats.ts';

const VERSION_OPERAND = { usage: '<version>', min: 1, max: 1 };

/** Returns the only operand. etcdctl has a message for each way in which it can be wrong. */
function readTargetVersion({ operands: [version, ...others] }: CtlCall): string {
  if (version === undefined) throw new CtlError('badArguments', 'TARGET_VERSION not provided');
  if (others.length > 0) throw new CtlError('badArguments', 'too many arguments');
  if (version === '') throw new CtlError('badArguments', 'target version not provided');
  return version;
}

async function send(call: CtlCall, verb: keyof typeof DOWNGRADE_ACTION, version = ''): Promise<void> {
  const response = await call.request('Downgrade', { action: DOWNGRADE_ACTION[verb], version });
  call.display.response(API.Downgrade.response, response, {
    simple: () => `Downgrade ${verb} success, cluster version ${response.version}\n`,
  });
}

export const DOWNGRADE_COMMANDS: readonly CtlCommand[] = [
  defineCommand({
    name: 'downgrade validate',
    summary: 'Check that the cluster can be downgraded to a version',
    operands: VERSION_OPERAND,
    flags: {},
    formats: MESSAGE_FORMATS,
    examples: [['downgrade validate 3.5', 'check a cluster of 3.6']],
    run: (call) => send(call, 'validate', readTargetVersion(call)),
  }),
  defineCommand({
    name: 'downgrade enable',
    summary: 'Start a downgrade, after which the members can be replaced',
    operands: VERSION_OPERAND,
    flags: {},
    formats: MESSAGE_FORMATS,
    examples: [['downgrade enable 3.5', 'prepare a cluster of 3.6 for members of 3.5']],
    run: (call) => send(call, 'enable', readTargetVersion(call)),
  }),
  defineCommand({
    name: 'downgrade cancel',
    summary: 'Cancel the current downgrade',
    operands: { usage: '', min: 0, max: 0 },
    flags: {},
    formats: MESSAGE_FORMATS,
    examples: [['downgrade cancel', 'keep the version of the members']],
    run: (call) => send(call, 'cancel'),
  }),
];
