/** A row of the table of `ctl` commands, and the arguments that it runs with. */
import type { RequestOptions } from '../../client/attempts.ts';
import type { Client } from '../../client/client.ts';
import type { Context } from '../../context.ts';
import type { RequestOf, ResponseOf, UnaryMethod } from '../../rpc/api.ts';
import type { Command } from '../../ui/command.ts';
import type { Flags, FlagValues } from '../../ui/flags.ts';
import type { Display } from './display.ts';
import type { CTL_FLAGS } from './global-flags.ts';
import type { CtlInput } from './stdin.ts';

/** Flags and operands of one command. */
export interface CtlArguments<F extends Flags> {
  operands: readonly string[];
  /** Number of operands before `--`, if the line has it. */
  dashAt: number | undefined;
  flags: FlagValues<F>;
  /** Unparsed values of the flags that were set, by name. The last value of a repeated flag wins. */
  given: ReadonlyMap<string, string>;
}

/** Arguments of one run of a command that defines the flags `F`. `given` includes the flags that variables set. */
export interface CtlCall<F extends Flags = typeof CTL_FLAGS> extends CtlArguments<F & typeof CTL_FLAGS> {
  /** Like `given`, but only the flags of the command line. */
  typed: ReadonlyMap<string, string>;
  /** `etcdctl` or `etcdkit ctl`. */
  program: string;
  environment: Readonly<Record<string, string | undefined>>;
  stdin: CtlInput;
  /** The addresses behind the names of containers, if `--host` has selected one. */
  connectTo?: ReadonlyMap<string, string> | undefined;
  display: Display;
  /**
   * Returns the client, which is closed after the command. Its unary calls default to `--command-timeout`. With
   * `defersLogin`, a failed login is an error of the first call instead of this method.
   */
  client(options?: { defersLogin: boolean }): Promise<Client>;
  /** Sends one request with the client, within `--max-request-bytes`. */
  request<M extends UnaryMethod>(
    method: M,
    request: RequestOf<M>,
    options?: RequestOptions,
  ): Promise<ResponseOf<M>>;
  /** Creates the context of an operation. From then on, Ctrl-C aborts its signal instead of ending the process. */
  context(): Promise<Context>;
  /** Runs a command line of etcdkit in this process, and returns its exit code. */
  runEtcdkit(argv: readonly string[]): Promise<number>;
}

/** The name and the examples omit the word `ctl`. The outcome is the exit code, which defaults to 0. */
export type CtlCommand = Command<CtlCall, number>;
