/** The five properties of `recover`. Each compares a recovery with one of slightly different inputs. */
import { verify } from '../../../src/check/verify.ts';
import { RefusedError } from '../../../src/errors.ts';
import { indexOf } from '../../../src/store/schema/rows.ts';
import type { Random } from '../../support/mutate.ts';
import { hasSilentDamage, looksLikeAncestor, reachOf } from './assumptions.ts';
import type { Moment } from './cluster.ts';
import { addDamage, drawStale, type TryOptions } from './draw.ts';
import { holdsData, type Input, isIntact, PAGE_SIZE } from './files.ts';
import { type Fault, matchesOf, uncommittedIn } from './judge.ts';
import { outcomeOf, type Recovery, type Result } from './recovery.ts';
import { ancestorsOf, isSameState, newestOf, type TrueEntry, viewOf } from './state.ts';

export interface Try {
  random: Random;
  moment: Moment;
  /** Runs and judges a recovery. */
  run(inputs: readonly Input[], options: TryOptions): Promise<Recovery>;
}

type Property = (recovery: Recovery, attempt: Try) => Promise<Fault | undefined>;

/** Returns a result as an input. Its position is that of its state, or for a PARTIAL result that of its sources. */
export function resultAsInput(recovery: Recovery, moment: Moment): Input | undefined {
  const { result, inputs } = recovery;
  if (!result) return undefined;
  const isLossy = result.verdict === 'PARTIAL';
  const stored = viewOf(result.bytes).get('meta', Buffer.from('consistent_index'));
  const matches = matchesOf(recovery, result, moment);
  const exact = matches.filter(({ index }) => stored && index === indexOf(stored, 'consistent_index'));
  const last = isLossy ? newestOf(inputs.map((input) => input.last)) : (newestOf(exact) ?? newestOf(matches));
  if (!last) return undefined;
  const files = [{ kind: 'backup', path: '', bytes: result.bytes, entry: last } as const];
  const label = `${result.verdict} result of ${recovery.folder}`;
  const isMixed = isLossy && inputs.some((input) => input.last.history !== last.history);
  return { kind: 'result', label, files, last, isMixed, lossyState: isLossy ? result.state : undefined };
}

function compare(kind: string, a: Recovery, b: Recovery): Fault | undefined {
  if (outcomeOf(a) !== outcomeOf(b) && (a.result ?? b.result))
    return { kind, detail: `${outcomeOf(a)} became ${outcomeOf(b)}` };
  return !a.result || isSameState(a.result.state, b.result!.state)
    ? undefined
    : { kind, detail: 'the state has changed' };
}

/** Returns the keys that have the record of the true state. */
function rightKeys(result: Result | undefined, truth: TrueEntry): string[] {
  return [...truth.state.keys].flatMap(([key, record]) =>
    result?.state.keys.get(key) === record ? key : [],
  );
}

/** Property 1: the order of the inputs and a second copy change nothing. */
const orderAndCopies: Property = async (recovery, attempt) => {
  const { inputs, options } = recovery;
  const { random } = attempt;
  if (inputs.length > 1 && random.chance(0.5))
    return compare('property-1-order', recovery, await attempt.run(inputs, { ...options, isReversed: true }));
  return compare('property-1-copy', recovery, await attempt.run([...inputs, random.pick(inputs)], options));
};

/** Properties 2 and 3: one more input loses no key silently, and a damaged one changes no proven result. */
const oneMoreInput: Property = async (more, attempt) => {
  const { inputs, options } = more;
  const { random, moment } = attempt;
  if (inputs.length === 1 || options.until) return undefined;
  const position = random.below(inputs.length);
  const added = inputs[position]!;
  const fewer = await attempt.run(inputs.toSpliced(position, 1), options);
  if (!fewer.result) return undefined;
  const proven =
    fewer.result.verdict === 'PARTIAL' ? undefined : newestOf(matchesOf(fewer, fewer.result, moment));
  const isEarlier = added.last.history === proven?.history && added.last.serial <= proven.serial;
  const isAlone = inputs.every(({ last }) => last.history === added.last.history);
  const isChanged = !more.result || !isSameState(more.result.state, fewer.result.state);
  // A damaged input can show that a skipped entry is committed, or that an applied one was overwritten.
  const hasTail = inputs.some(
    ({ last }) => last.serial > (proven?.serial ?? 0) || !moment.committed.has(last),
  );
  if (!isIntact(added) && isEarlier && isAlone && !hasTail && isChanged) {
    const excuse = (await hasSilentDamage(more, { isCopyIgnored: true })) ? 'unprotected-bytes' : undefined;
    return { kind: 'property-3', detail: `input ${position} changes a proven result`, excuse };
  }
  if (more.error instanceof RefusedError && (!isAlone || added.isMixed)) return undefined;
  // A restore that no input knows can have brought back an old record, which does not make it right here.
  const reaches = inputs.filter(holdsData).flatMap((input) => reachOf(input, moment.committed) ?? []);
  const truth = newestOf(reaches) ?? moment.acknowledged;
  const later = [...moment.committed].filter(
    ({ serial, history }) => serial > truth.serial && inputs.some(({ last }) => last.history === history),
  );
  const tails = [...later, ...uncommittedIn(inputs, moment)];
  const lost = rightKeys(fewer.result, truth).filter((key) => {
    const found = more.result?.state.keys.get(key);
    const isInTail = more.result && tails.some(({ state }) => state.keys.get(key) === found);
    return found !== fewer.result!.state.keys.get(key) && !more.result?.names(key) && !isInTail;
  });
  if (lost.length === 0) return undefined;
  const reached = more.result && newestOf(matchesOf(more, more.result, moment));
  // Damage can have removed all records after the point at which the histories part.
  const readable = ancestorsOf(truth).find(({ state }) => state.revision <= fewer.result!.state.revision);
  const isOldCopy =
    reached &&
    (looksLikeAncestor(truth, reached) ||
      (!ancestorsOf(reached).includes(truth) &&
        !ancestorsOf(truth).includes(reached) &&
        ancestorsOf(reached).includes(readable!)));
  const damageExcuse = (await hasSilentDamage(more)) ? 'unprotected-bytes' : undefined;
  const excuse = isOldCopy ? 'like-an-ancestor' : damageExcuse;
  return { kind: 'property-2', detail: `input ${position} loses ${lost.join(' ')}`, excuse };
};

/** Property 4: the result as one more input changes nothing. */
const ownResult: Property = async (recovery, attempt) => {
  const result = resultAsInput(recovery, attempt.moment);
  return (
    result &&
    compare('property-4', recovery, await attempt.run([...recovery.inputs, result], recovery.options))
  );
};

/** Property 5: a stale page that is contradicted saves no fewer keys than the same page zeroed. */
const stalePage: Property = async (_recovery, attempt) => {
  const { random, moment } = attempt;
  const directory = random.pick(moment.directories);
  const database = directory.files[0]!;
  const damage = drawStale(random, database, PAGE_SIZE);
  if (!damage) return undefined;
  const options = { keepsTail: true };
  const stale = await attempt.run([addDamage(directory, database, damage)], options);
  const { findings } = await verify(stale.paths[0]!, {});
  if (findings.every(({ severity }) => severity === 'note')) return undefined;
  const zeros = { ...damage, kind: 'zeroed', bytes: new Uint8Array(PAGE_SIZE) } as const;
  const zeroed = await attempt.run([addDamage(directory, database, zeros)], options);
  const [saved, possible] = [stale, zeroed].map(({ result }) => rightKeys(result, directory.last).length);
  return saved! < possible!
    ? { kind: 'property-5', detail: `${saved} keys, but ${possible} with zeros` }
    : undefined;
};

export const PROPERTIES = [orderAndCopies, oneMoreInput, oneMoreInput, ownResult, stalePage];
