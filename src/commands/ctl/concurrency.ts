/** The commands `lock` and `elect` of `ctl`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { decodeString, encodeString } from '../../base/text/go-text.ts';
import { stopProcessTree } from '../../base/work/process-tree.ts';
import type { Contender } from '../../client/concurrency.ts';
import { type RangeResponse, rangeResponse } from '../../format/proto/kvpb.ts';
import { RpcError } from '../../rpc/status.ts';
import { writeError, writeBuffered } from '../../ui/output.ts';
import { defineCommand } from '../../ui/command.ts';
import type { CtlCall, CtlCommand } from './command.ts';
import type { Display } from './display.ts';
import { assertUtf8 } from './exact-arguments.ts';
import { CtlError } from './exit.ts';
import { operationViews } from './kv-views.ts';

/** TTL in seconds of a candidate's lease, and of a lock's lease if `--ttl` is not positive. */
const SESSION_TTL = 60;
/** Exit code if a signal ended the command that `lock` ran. */
const KILLED = 255;

interface Entry {
  name: string;
  value: string;
  ttl: number;
  /** Message if the lease is lost. */
  expired: string;
}

/**
 * Turns SIGINT and SIGTERM into an abort. Repeated signals do not exit, which would free a lock that is still in use.
 */
function catchSignals(): Disposable & { signal: AbortSignal } {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  process.on('SIGINT', abort).on('SIGTERM', abort);
  return {
    signal: controller.signal,
    [Symbol.dispose]: () => void process.off('SIGINT', abort).off('SIGTERM', abort),
  };
}

function showKey(display: Display, response: RangeResponse): void {
  display.response(rangeResponse, response, operationViews(display, { responseRange: response }));
}

/** Waits for the lock or the leadership, and holds it while `hold` runs. */
async function whileHolding(
  call: CtlCall,
  { name, value, ttl, expired }: Entry,
  hold: (own: RangeResponse, contender: Contender) => Promise<void>,
): Promise<void> {
  const client = await call.client();
  const { Contender, SessionExpiredError } = await import('../../client/concurrency.ts');
  const { id } = await client.call('LeaseGrant', { ttl: BigInt(ttl) });
  using stop = catchSignals();
  const contender = new Contender(client, encodeString(name), id, stop.signal);
  try {
    await hold(await contender.win(encodeString(value)), contender);
  } catch (error) {
    // If this fails too, the lease expires.
    await contender.leave().catch(() => {});
    throw error instanceof SessionExpiredError ? new CtlError('failed', expired) : error;
  }
  await contender.leave();
}

/** Prints the key and waits for a signal. Throws if the lease is lost first. */
async function untilSignal(display: Display, own: RangeResponse, { ended }: Contender): Promise<void> {
  showKey(display, own);
  if (!ended.aborted) await once(ended, 'abort');
  if (!(ended.reason instanceof RpcError)) throw ended.reason;
}

/**
 * Runs a command. Throws an error with the command's exit code if it fails. If the lock is lost, ends the command and
 * throws; under the name `etcdctl`, it only warns.
 */
async function runLocked(
  [file, ...args]: readonly string[],
  { environment, program }: Pick<CtlCall, 'environment' | 'program'>,
  own: RangeResponse,
  contender: Contender,
): Promise<void> {
  const env = {
    ...environment,
    ETCD_LOCK_KEY: decodeString(contender.key),
    ETCD_LOCK_REV: String(own.header!.revision),
  };
  const child = spawn(file!, args, { env, stdio: ['ignore', 'inherit', 'inherit'] });
  const exited = once(child, 'exit').catch((error: Error) => {
    throw new CtlError('failed', `cannot run ${file}: ${error.message}`);
  }) as Promise<[number | null, string | null]>;
  const isGuarded = program !== 'etcdctl';
  if (!isGuarded) {
    void contender.expired.then(() =>
      writeError(`Warning: the session expired, so ${file} no longer holds the lock\n`),
    );
  } else if ((await Promise.race([exited, contender.untilLost()])) === undefined) {
    await stopProcessTree(child);
    throw new CtlError('failed', `the lock was lost, so ${file} was ended`);
  }
  const [code, signal] = await exited;
  if (code === 0) {
    // The command can end before the news of a loss arrives.
    if (isGuarded && !(await contender.hasKey()))
      throw new CtlError('failed', `the lock was lost while ${file} ran`);
    return;
  }
  throw Object.assign(new CtlError('failed', code === null ? `signal: ${signal}` : `exit status ${code}`), {
    exitCode: code ?? KILLED,
  });
}

async function observe(call: CtlCall, name: string): Promise<void> {
  const client = await call.client();
  using stop = catchSignals();
  const { signal } = stop;
  const { leadersOf } = await import('../../client/concurrency.ts');
  try {
    for await (const leader of leadersOf(client, encodeString(name), signal)) {
      showKey(call.display, leader);
      if (!writeBuffered('')) return;
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

export const CONTEST_COMMANDS: readonly CtlCommand[] = [
  defineCommand({
    name: 'lock',
    summary: 'Hold a lock until Ctrl-C, or while a command runs',
    operands: {
      usage: '<name> [--] [command...]',
      min: 1,
      max: Infinity,
      problem: 'lock takes a lock name argument and an optional command to execute',
    },
    flags: {
      ttl: { kind: 'integer', default: '10', text: 'Release the lock this many seconds after a crash' },
    },
    examples: [['lock nightly -- ./backup.sh --full', 'run a script on one host at a time']],
    run(call) {
      const [name = '', ...command] = call.operands;
      // The command gets the name in a variable.
      if (command.length > 0) assertUtf8(call.operands);
      const ttl = call.flags.ttl > 0 ? call.flags.ttl : SESSION_TTL;
      return whileHolding(call, { name, value: '', ttl, expired: 'session expired' }, (own, contender) =>
        command.length > 0
          ? runLocked(command, call, own, contender)
          : untilSignal(call.display, own, contender),
      );
    },
  }),
  defineCommand({
    name: 'elect',
    summary: 'Lead an election until Ctrl-C, or observe its leaders',
    operands: {
      usage: '<name> [proposal]',
      min: 1,
      max: 2,
      problem: 'elect takes one election name argument and an optional proposal argument',
    },
    flags: { listen: { kind: 'boolean', short: 'l', text: 'Print each leader instead of competing' } },
    examples: [['elect scheduler --listen', 'print each leader']],
    run(call) {
      const [name = '', value] = call.operands;
      if (call.flags.listen !== (value === undefined))
        throw new CtlError(
          'badArguments',
          call.flags.listen ? 'proposal given but -l is set' : 'no proposal argument but -l not set',
        );
      if (value === undefined) return observe(call, name);
      const entry = { name, value, ttl: SESSION_TTL, expired: 'elect: session expired' };
      return whileHolding(call, entry, (own, contender) => untilSignal(call.display, own, contender));
    },
  }),
];
