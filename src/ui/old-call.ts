/** Runs a library function: validates its arguments, creates its context, and applies the contract for bad inputs. */
import { Pacer } from '../base/work/pacer.ts';
import {
  affectedBy,
  CorruptError,
  type Finding,
  type FindingSink,
  ToolError,
  UsageError,
} from '../errors.ts';
import { type Context, plainContext } from '../context.ts';
import { assertOutputName } from '../output/name.ts';
import { type FlagCall, type Flags, flagValues } from './flags.ts';
import { inputAccessOf, namedWalDir } from './input-access.ts';
import { iterate } from './iterate.ts';
import { asGivenFlags, type RunOptions, type DamageOptions, optionName } from './options.ts';
import { ACCESS_FLAGS } from './shared-flags.ts';

/** The arguments of one call. */
interface Request<F extends Flags, Options = Omit<RunOptions, 'timeout' | 'identity'>> {
  flags: F;
  /** The arguments that name inputs. */
  inputs: readonly string[];
  /** The other arguments before the options, such as a key. */
  words?: readonly string[];
  options: Options | undefined;
}

/** Calls `run` with the options as flags. Throws `usage` for an invalid argument. */
export async function callFunction<F extends Flags, Report>(
  request: Request<F>,
  run: (call: FlagCall<F>, context: Context) => Promise<Report>,
): Promise<Report> {
  const { inputs, words = [], options = {} } = request;
  if ([...inputs, ...words].some((one) => typeof one !== 'string'))
    throw new UsageError('usage', 'an input or a key is missing, or is not a string');
  if (typeof options !== 'object' || options === null)
    throw new UsageError('usage', 'the options must be an object');
  const { signal, log, onNotice: notice, onProgress, ...flagOptions } = options;
  if (signal !== undefined && !(signal instanceof AbortSignal))
    throw new UsageError('usage', 'the option signal takes an AbortSignal');
  const call = readCall({ ...ACCESS_FLAGS, ...request.flags }, flagOptions);
  const context = plainContext({
    ...inputAccessOf(call),
    ...(signal && { signal }),
    ...(log && { log }),
    ...(notice && { notice }),
    ...(onProgress && { progress: (phase) => (done, total) => onProgress({ phase, done, total }) }),
    fileCauses: new Map(),
  });
  new Pacer({ signal }).check();
  try {
    return await run(call as FlagCall<F>, context);
  } catch (error) {
    const { explainInputError } = await import('../check/input-error.ts');
    throw await explainInputError(
      error,
      { operands: inputs, walDir: namedWalDir(request.flags, call.given) },
      context,
    );
  }
}

function readCall(
  flags: Flags & typeof ACCESS_FLAGS,
  options: Record<string, unknown>,
): FlagCall<typeof ACCESS_FLAGS> {
  const given = asGivenFlags(flags, options);
  for (const { name, value } of given) {
    const kind = flags[name]?.writes;
    if (kind) assertOutputName(value, kind, `the option ${optionName(name)}`);
  }
  return {
    flags: flagValues(flags, given, optionName),
    given: new Map(given.map(({ name, value }) => [name, value])),
    environment: {},
  };
}

/** Like {@link callFunction}, for an operation that skips damage and reports it to `sink`. See {@link DamageOptions}. */
export async function callLenient<F extends Flags, Report>(
  request: Request<F, Omit<RunOptions, 'timeout' | 'identity'> & DamageOptions>,
  run: (call: FlagCall<F>, context: Context, sink: FindingSink) => Promise<Report>,
): Promise<Report> {
  const { onFinding, ...options } = request.options ?? {};
  return await callFunction({ ...request, options }, async (call, context) => {
    let first: Finding | undefined;
    const keepFirst: FindingSink = (finding) => {
      if (finding.severity !== 'note') first ??= finding;
    };
    const report = await run(call, context, onFinding ?? keepFirst);
    if (!first) return report;
    const { code, message, where } = first;
    throw new (affectedBy(first) === 'call' ? ToolError : CorruptError)(code, message, { where });
  });
}

/** Receivers of a listing. `give` resolves with false once the reader has left its loop. */
interface Listing<Item> {
  give: (item: Item) => Promise<boolean>;
  sink: FindingSink;
}

/** Like {@link callLenient}, for an operation that lists items. The input stays open until the loop ends. */
export function callListing<F extends Flags, Item>(
  request: Request<F, Omit<RunOptions, 'timeout' | 'identity'> & DamageOptions>,
  run: (call: FlagCall<F>, context: Context, listing: Listing<Item>) => Promise<unknown>,
): AsyncIterable<Item> {
  return iterate((give) =>
    callLenient(request, async (call, context, sink) => void (await run(call, context, { give, sink }))),
  );
}

/** Returns one input or several as a list. An empty list becomes a missing input. */
export function inputListOf(inputs: string | readonly string[]): readonly string[] {
  return Array.isArray(inputs) && inputs.length > 0 ? inputs : [inputs as string];
}
