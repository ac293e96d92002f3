/** Runs `ctl` once: reads the command line and the variables, runs the command, and returns etcdctl's exit code. */
import type { Client } from '../../client/client.ts';
import { render } from '../../base/text/render.ts';
import { adviseOnAccess } from '../../client/with-client.ts';
import { ToolError, UsageError } from '../../errors.ts';
import type { Message } from '../../format/proto/field.ts';
import { API } from '../../rpc/api.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import { readCompletionRequest } from '../../ui/completion.ts';
import type { Invocation } from '../../ui/command.ts';
import { describeError, classifyError, EXIT_CODES } from '../../ui/exit.ts';
import { flagText } from '../../ui/flags.ts';
import {
  assertHostFlag,
  environmentForHost,
  type HostConnection,
  readHostConnection,
} from '../../host/options.ts';
import { endOutput, writeError, writeOut } from '../../ui/output.ts';
import { createStyle } from '../../ui/style.ts';
import { hintSteps } from '../../base/text/step.ts';
import type { CtlArguments, CtlCall, CtlCommand } from './command.ts';
import { openClient } from './connect.ts';
import { Display } from './display.ts';
import { exactArguments, exactVariables } from './exact-arguments.ts';
import { CTL_EXIT, CtlError, ctlErrorText } from './exit.ts';
import { CTL_FLAGS, ctlVariable, OWN_CTL_FLAGS, variablesAsFlags } from './global-flags.ts';
import { ctlHelpText, printCtlCompletions } from './help.ts';
import { checkCtlOperands, toCtlArguments, findCtlCommand, readCtlArguments } from './line.ts';
import { CtlInput } from './stdin.ts';
import { CTL_COMMANDS } from './table.ts';

const REQUEST_SIZE_MAX = 2 << 20;

type Arguments = CtlArguments<typeof CTL_FLAGS>;

export interface CtlInvocation extends Invocation {
  /** Runs the other commands of the program. The caller supplies it, because they import `ctl`. */
  run: (invocation: Invocation) => Promise<number>;
}

/** etcdctl lacks the short form that all other commands have. */
function withJsonAsFormat(argv: readonly string[]): string[] {
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
  return argv.map((word, at) =>
    at < end && word === flagText('json') ? `${flagText('write-out')}=json` : word,
  );
}

/** Runs the command and returns its exit code. Never throws. */
export async function runCtl(invocation: CtlInvocation, program: string): Promise<number> {
  let isDebug = false;
  try {
    const environment = exactVariables(invocation.environment);
    const argv = withJsonAsFormat(exactArguments(invocation.argv));
    const request = readCompletionRequest(argv);
    if (request) {
      printCtlCompletions(request);
      return CTL_EXIT.good;
    }
    const line = findCtlCommand(argv, CTL_COMMANDS, program);
    const { command, problem } = line;
    if (problem) throw problem;
    if (!command || line.wantsHelp) {
      writeOut(await ctlHelpText(line, program));
      return CTL_EXIT.good;
    }
    const accepted = { ...CTL_FLAGS, ...command.flags };
    const read = (words: readonly string[]): Arguments => readCtlArguments(words, accepted, line.path.length);
    const own = toCtlArguments(line, accepted, line.path.length);
    const { flags, given } = own;
    assertHostFlag(flags);
    const needsEndpoint = !given.has('endpoints');
    const host = flags.host ? await readHostConnection(flags, environment, { needsEndpoint }) : undefined;
    const variables = variablesAsFlags(host ? environmentForHost(environment, host) : environment, given);
    const words = [...variables, ...argv];
    const added = host ? hostAsFlags(host, read(words).given) : [];
    const args = host || variables.length > 0 ? read([...added, ...words]) : own;
    isDebug = args.flags.debug;
    if (isDebug) printSettings(args);
    checkCtlOperands(command.operands, args.operands);
    return (
      (await runWithClient(command, args, { ...invocation, environment, host, typed: given }, program)) ??
      CTL_EXIT.good
    );
  } catch (error) {
    writeError(
      describeError(render(reworded(error, program)), createStyle(undefined), {
        isVerbose: isDebug,
        isWrapped: false,
      }),
    );
    if (error instanceof UsageError && !error.hint)
      writeError(`  hint: run ${program} ${flagText('help')}\n`);
    if (error instanceof CtlError) return error.exitCode;
    return classifyError(error) === 'interrupted' ? EXIT_CODES.interrupted : CTL_EXIT.failed;
  }
}

/** Returns the settings of the host's etcd that `--host` adds to the given ones. */
function hostAsFlags(
  { endpoint, caFile, certFile, keyFile, skipsVerify }: HostConnection,
  given: Arguments['given'],
): string[] {
  const pair = given.has('cert') || given.has('key') ? {} : { cert: certFile, key: keyFile };
  const own = {
    endpoints: endpoint,
    cacert: caFile,
    ...pair,
    'insecure-skip-tls-verify': skipsVerify || undefined,
  };
  return Object.entries(own).flatMap(([name, value]) =>
    value === undefined || given.has(name) ? [] : `${flagText(name)}=${value}`,
  );
}

async function runWithClient(
  command: CtlCommand,
  args: Arguments,
  {
    environment,
    stdin: stream,
    run,
    host,
    typed,
  }: CtlInvocation & Pick<CtlCall, 'typed'> & { host: HostConnection | undefined },
  program: string,
): Promise<number | void> {
  const { flags } = args;
  const stdin = new CtlInput(stream);
  // A command that writes metrics prints them by itself.
  const hasMetrics = flags['write-out'] === 'prometheus' && 'write-out' in command.flags;
  const display = new Display(hasMetrics ? { ...flags, 'write-out': 'simple' } : flags);
  let opening: Promise<Client> | undefined;
  const call: CtlCall = {
    ...args,
    typed,
    program,
    environment,
    stdin,
    connectTo: host?.connectTo,
    display,
    client(options) {
      // An unknown format must fail before any request is sent.
      void display.format;
      return (opening ??= openClient(call, options?.defersLogin));
    },
    async request(method, request, options) {
      const client = await call.client();
      checkSize(
        (API[method].request as Message<object>).encode(request as object).length,
        flags['max-request-bytes'],
      );
      return client.call(method, request, options);
    },
    runEtcdkit: (argv) => run({ argv, programPath: 'etcdkit', environment }),
    async context() {
      const { makeContext } = await import('../../ui/process-context.ts');
      const logFlags = { 'log-level': flags.debug ? 'debug' : undefined, 'log-format': 'console' } as const;
      return makeContext({
        flags: logFlags,
        style: createStyle(undefined),
        caller: `ctl/${command.name.replace(' ', '/')}`,
      });
    },
  };
  try {
    const exitCode = await command.run(call);
    endOutput();
    return exitCode;
  } finally {
    stdin.close();
    await (await opening?.catch(() => undefined))?.close();
  }
}

function checkSize(size: number, limit: number): void {
  const sizeMax = limit > 0 ? limit : REQUEST_SIZE_MAX;
  if (size > sizeMax)
    throw new RpcError(
      STATUS.resourceExhausted,
      `trying to send message larger than max (${size} vs. ${sizeMax})`,
    );
}

/** Returns the error with etcdctl's message. The reason for a missed deadline becomes its hint, and so does a missing login. */
function reworded(error: unknown, program: string): unknown {
  if (!(error instanceof ToolError)) return error;
  const { code, cause, upstream } = error;
  const call = error instanceof RpcError ? error : cause;
  const reason = call instanceof RpcError && call.status === STATUS.deadlineExceeded ? call.cause : undefined;
  const lastFailure = reason instanceof Error ? `the last attempt failed: ${reason.message}` : undefined;
  const access = program !== 'etcdctl' && call instanceof RpcError ? adviseOnAccess(call) : undefined;
  const hint = error.hint ? hintSteps(error) : (lastFailure ?? access);
  return new ToolError(code, upstream ?? ctlErrorText(error), { cause, hint });
}

/** Prints the global settings as variables, without passwords. */
function printSettings({ flags, given }: Arguments): void {
  for (const [name, flag] of Object.entries(CTL_FLAGS)) {
    let value = given.get(name) ?? ('default' in flag ? flag.default : '');
    if (name === 'endpoints') value = flags.endpoints.join();
    if (name === 'password' || name === 'user')
      value = value.replace(name === 'user' ? /(?<=:).+/s : /.+/s, '***');
    if (!OWN_CTL_FLAGS.includes(name)) writeError(`${ctlVariable(name)}=${value}\n`);
  }
}
