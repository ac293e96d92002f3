/** Opens the two states of a comparison. If both are revisions of one file, the file is opened and read once. */
import { latin1 } from '../../base/bytes/order.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { type ErrorCode, type FindingSink, ToolError, UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { isSameInput } from '../../input/operand.ts';
import { readState, type State, type StateOptions } from '../../state/state.ts';
import { assertHeldRevision } from '../../store/mvcc/held-revision.ts';
import { KeyDirectory } from '../../store/mvcc/key-directory.ts';
import { chooseRegistryPrefix, type KeySelectionOptions, selectKeys } from '../keys/selection.ts';
import { hintSteps } from '../../base/text/step.ts';
import { type MatchedKey, type KeyPairs, pairRevisions, pairStates, type DiffReading } from './pairs.ts';
import { parseSide } from './side-name.ts';

export interface SideOptions extends Pick<
  StateOptions,
  'until' | 'backups' | 'encryptionConfig' | 'walDir' | 'takesNewest' | 'isVerified'
> {
  /** The side as `FILE` or `FILE@REVISION`. If a file with the whole name exists, the `@` is part of its name. */
  name: string;
  /** Receives the findings for this side. */
  report: FindingSink;
}

interface SidesOptions {
  before: SideOptions;
  after: SideOptions;
  /** The keys to compare. */
  selection: KeySelectionOptions;
  /** Whether to find the prefix of the Kubernetes keys, which takes another pass over each side. */
  needsRegistry: boolean;
}

export interface Side {
  state: State;
  revision: number;
  registryPrefix: string | undefined;
}

/** A callback that receives both sides of a diff. `keys` holds the keys of both sides, matched up and sorted. */
export type UseSides<T> = (before: Side, after: Side, keys: KeyPairs) => Promise<T>;

/** Opens both sides and passes them to `use`. Throws the same errors as `readState`. */
export async function readSides<T>(options: SidesOptions, context: Context, use: UseSides<T>): Promise<T> {
  const [before, after] = [locateSide(options.before), locateSide(options.after)];
  const prepare = (state: State): Promise<PreparedSide> => prepareSide(state, options, context);
  if (isSameInput(before.path, after.path) && !before.until && !after.until && !before.backups)
    return await readRevisions(before, after, { prepare, context, use });
  return await readPlace(before, context, (old) =>
    readPlace(after, context, async (now) => {
      const [first, second] = [await prepare(old), await prepare(now)];
      return await pairStates(first.reading, second.reading, (keys) => use(first, second, keys));
    }),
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
    throw new ToolError(error.code, error.message, {
      where: { file: place.path },
      cause: error,
      hint: hintSteps(error),
    });
  }
}

/** A side names its revision after an `@`, not with a flag. */
const REVISION_WORDS = 'use revision';
const REVISION_CODES: readonly ErrorCode[] = ['mvcc.compacted', 'mvcc.future'];

interface PreparedSide extends Side {
  reading: DiffReading;
}

async function prepareSide(
  state: State,
  { selection, needsRegistry }: SidesOptions,
  { disk, signal, progress }: Context,
): Promise<PreparedSide> {
  const { rows, report, revision } = state;
  let registryPrefix: string | undefined;
  if (needsRegistry) {
    const pacer = new Pacer({ signal });
    using directory = await KeyDirectory.read(rows, { disk, pacer, report });
    registryPrefix = await chooseRegistryPrefix(state, directory, selection, pacer);
  }
  const pacer = new Pacer({ signal, progress: progress?.('reading') });
  const reading: DiffReading = { rows, report, disk, pacer };
  if (selection.under || selection.namespace) {
    const isSelected = selectKeys({ ...selection, registryPrefix });
    reading.filter = (bytes, { keyStart, keyEnd }) => isSelected(latin1(bytes.subarray(keyStart, keyEnd)));
  }
  return { state, revision, registryPrefix, reading };
}

interface RevisionsJob<T> {
  prepare: (state: State) => Promise<PreparedSide>;
  context: Context;
  use: UseSides<T>;
}

async function readRevisions<T>(
  before: Place,
  after: Place,
  { prepare, context, use }: RevisionsJob<T>,
): Promise<T> {
  const asked = [before.revision, after.revision];
  const revision = asked.includes(0) ? 0 : Math.max(...asked);
  return await readPlace({ ...before, revision }, context, async (state) => {
    const { revision: current, compactRevision } = state;
    const input = state.path;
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
    const side = await prepare(state);
    return await pairRevisions(side.reading, Math.min(from, to), (keys) =>
      use({ ...side, revision: from }, { ...side, revision: to }, from > to ? reversed(keys) : keys),
    );
  });
}

function reversed({ pairs, untouchedCount }: KeyPairs): KeyPairs {
  return { pairs: exchanged(pairs), untouchedCount };
}

function* exchanged(pairs: Iterable<MatchedKey>): Generator<MatchedKey, void> {
  for (const { before, after } of pairs) yield { before: after, after: before };
}
