/** Opens the two states of a comparison. If both are revisions of one file, the file is opened and read once. */
import { prefixEnd } from '../../base/bytes/order.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { type ErrorCode, type FindingSink, ToolError, UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { isSameInput } from '../../input/operand.ts';
import { readState, type State, type StateOptions } from '../../replay/state.ts';
import { assertHeldRevision } from '../../store/mvcc/held-revision.ts';
import { type MatchedKey, type KeyPairs, pairRevisions, pairStates, type DiffReading } from './pairs.ts';
import { parseSide } from './side-name.ts';

export interface SideOptions extends Pick<StateOptions, 'until' | 'encryptionConfig' | 'walDir'> {
  /** The side as `FILE` or `FILE@REVISION`. If a file with the whole name exists, the `@` is part of its name. */
  name: string;
  /** Receives the findings for this side. */
  report: FindingSink;
}

interface SidesOptions {
  before: SideOptions;
  after: SideOptions;
  /** Prefix of the keys to compare. */
  prefix: Uint8Array;
}

export interface Side {
  state: State;
  revision: number;
}

/** A callback that receives both sides of a diff. `keys` holds the keys of both sides, matched up and sorted. */
export type UseSides<T> = (before: Side, after: Side, keys: KeyPairs) => Promise<T>;

/** Opens both sides and passes them to `use`. Throws the same errors as `readState`. */
export async function readSides<T>(options: SidesOptions, context: Context, use: UseSides<T>): Promise<T> {
  const [before, after] = [locateSide(options.before), locateSide(options.after)];
  const prepareReading = (state: State): DiffReading => readingFor(state, options.prefix, context);
  if (isSameInput(before.path, after.path) && !before.until && !after.until)
    return await readRevisions(before, after, { prepareReading, context, use });
  return await readPlace(before, context, (old) =>
    readPlace(after, context, (now) =>
      pairStates(prepareReading(old), prepareReading(now), (keys) => use(toSide(old), toSide(now), keys)),
    ),
  );
}

interface Place extends StateOptions {
  path: string;
  /** Revision to read, or 0 for the newest. */
  revision: number;
}

function locateSide({ name, ...options }: SideOptions): Place {
  const side = parseSide(name);
  if (options.until && side.revision !== 0)
    throw new UsageError('usage', `${name} names a revision, so --until does not apply`);
  return { ...options, ...side };
}

async function readPlace<T>(place: Place, context: Context, read: (state: State) => Promise<T>): Promise<T> {
  try {
    return await readState(place.path, { ...place, revisionFlag: REVISION_WORDS }, context, read);
  } catch (error) {
    const isOfRevision = error instanceof ToolError && REVISION_CODES.includes(error.code);
    if (!isOfRevision || error.where) throw error;
    // Add the path of the affected file.
    const { hint } = error;
    throw new ToolError(error.code, error.message, {
      where: { file: place.path },
      cause: error,
      ...(hint && { hint }),
    });
  }
}

/** A side names its revision after an `@`, not with a flag. */
const REVISION_WORDS = 'use revision';
const REVISION_CODES: readonly ErrorCode[] = ['mvcc.compacted', 'mvcc.future'];

const toSide = (state: State, revision = state.revision): Side => ({ state, revision });

function readingFor(
  { rows, report }: State,
  prefix: Uint8Array,
  { disk, signal, progress }: Context,
): DiffReading {
  const end = prefixEnd(prefix);
  const range = prefix.length === 0 ? undefined : { from: prefix, to: end.length > 0 ? end : undefined };
  return { rows, report, range, disk, pacer: new Pacer({ signal, progress: progress?.('reading') }) };
}

interface RevisionsJob<T> {
  prepareReading: (state: State) => DiffReading;
  context: Context;
  use: UseSides<T>;
}

async function readRevisions<T>(
  before: Place,
  after: Place,
  { prepareReading, context, use }: RevisionsJob<T>,
): Promise<T> {
  const asked = [before.revision, after.revision];
  const revision = asked.includes(0) ? 0 : Math.max(...asked);
  return await readPlace({ ...before, revision }, context, async (state) => {
    const { revision: current, compactRevision } = state;
    const input = state.isLive ? undefined : state.path;
    for (const each of asked)
      assertHeldRevision(each, {
        current,
        compactRevision,
        flag: REVISION_WORDS,
        input,
        inputFlags: state.inputFlags,
      });
    const from = before.revision || current;
    const to = after.revision || current;
    return await pairRevisions(prepareReading(state), Math.min(from, to), (keys) =>
      use(toSide(state, from), toSide(state, to), from > to ? reversed(keys) : keys),
    );
  });
}

function reversed({ pairs, untouchedCount }: KeyPairs): KeyPairs {
  return { pairs: exchanged(pairs), untouchedCount };
}

function* exchanged(pairs: Iterable<MatchedKey>): Generator<MatchedKey, void> {
  for (const { before, after } of pairs) yield { before: after, after: before };
}
