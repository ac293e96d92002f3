/**
 * Finishes what an operation says, at the edge: for the terminal, for JSON, or for the library. The code below the edge
 * writes real paths, flags and plain commands.
 *
 * A sentence is split into its parts, and each part is rendered once, so no rule sees the output of another. Stored data can
 * look like any part. Outside of sentences, only the registered paths are therefore replaced, whose names are random.
 */
import { finalPath, STAGED_PATH } from '../fs/temporary-name.ts';
import type { DisplayNames, NamedPath } from './display-names.ts';
import { argument, type ShellText } from './shell.ts';
import { attachedSteps, hinted, hintSteps, type Step, STEPS, withSteps } from './step.ts';

/** The reader of a message. A `Context` is one. */
export interface Audience {
  /** The names under which the reader knows the inputs. */
  names?: DisplayNames;
  /** The flags that a suggested command needs to read the same inputs, each with a leading space. */
  inputFlags?: ShellText | undefined;
  /** The option for each flag, if the reader has called the library. */
  optionNames?: ReadonlyMap<string, string>;
}

type Part =
  | string
  | NamedPath
  | { stagedPath: string }
  | { flag: string }
  | { loginPrefix: string }
  /** The name of a program. The rest of its line is a command. */
  | { program: string };

/** Only an error names a staged file by its final path, and a flag by its option. Other messages can be about a leftover. */
type Kind = 'data' | 'sentence' | 'error';

/** A command up to the `--` that ends its flags. */
const UP_TO_OPERANDS = /^(?:'[^']*'|\\.|[^'\\])*?(?= -- |$)/;

const PART = new RegExp(
  [
    String.raw`(?<loginPrefix>://[^\s"/:@]*:)[^\s"/]+@`,
    `(?<stagedPath>${STAGED_PATH})`,
    String.raw`(?<![\w"/-])--(?<flag>[a-z][a-z\d-]*)`,
    String.raw`\b(?<program>etcdkit|etcdctl|etcdutl|kubectl)(?= )`,
  ].join('|'),
  'g',
);

/**
 * Returns a sentence, a result, a finding or an error as the audience must read it. Arrays and plain objects are copied, and
 * an error is modified in place.
 */
export function render<Said>(said: Said, audience: Audience = {}): Said {
  if (typeof said === 'string') return renderText(said, 'sentence', audience) as Said;
  const isPlain = (audience.names?.isEmpty ?? true) && !audience.inputFlags;
  if (isPlain && !(said instanceof Error)) return said;
  return renderValue(said, 'data', audience, new Map()) as Said;
}

/** `copies` has the objects that are already rendered, so that a shared object stays shared. */
function renderValue(value: unknown, outer: Kind, audience: Audience, copies: Map<object, unknown>): unknown {
  if (typeof value === 'string') return renderText(value, outer, audience);
  if (typeof value !== 'object' || value === null) return value;
  if (copies.has(value)) return copies.get(value);
  const isError = value instanceof Error;
  if (!isError && !Array.isArray(value) && Object.getPrototypeOf(value) !== Object.prototype) return value;
  const kind = isError ? 'error' : outer;
  const hasHint = STEPS in value && 'hint' in value;
  const steps = hasHint ? hintSteps(value as { hint: string }) : attachedSteps(value);
  const copy = isError ? value : Array.isArray(value) ? [...value] : { ...value };
  copies.set(value, copy);
  // The message, the stack and the cause of an error are not enumerable.
  for (const key of isError ? Object.getOwnPropertyNames(value) : Object.keys(value))
    Reflect.set(copy, key, renderValue(Reflect.get(value, key), kind, audience, copies));
  if (steps.length === 0) return copy;
  const rendered = steps.map((one) => renderStep(one, kind, audience, hasHint));
  if (hasHint) Reflect.set(copy, 'hint', hinted(rendered).hint);
  return withSteps(copy, rendered);
}

/** The command of a hint reads an input again. That of a warning can be meant for another host. */
function renderStep({ text, commands }: Step, kind: Kind, audience: Audience, isHint: boolean): Step {
  const { names, inputFlags = '' } = audience;
  const renderCommand = (command: string): string => {
    const shown = renderText(command, kind, names ? { names } : {});
    const needsFlags = isHint && /^etcdkit (?!ctl )/.test(shown) && !shown.includes(inputFlags);
    return needsFlags ? shown.replace(UP_TO_OPERANDS, (start) => start + inputFlags) : shown;
  };
  return { text: renderText(text, kind, audience), commands: commands.map(renderCommand) };
}

function renderText(text: string, kind: Kind, { names, optionNames }: Audience): string {
  const named = names?.split(text) ?? [text];
  const parts = kind === 'data' ? named : named.flatMap(splitWords);
  let isInCommand = false;
  const renderPart = (part: Part): string => {
    if (typeof part === 'string') {
      isInCommand &&= !part.includes('\n');
      return part;
    }
    if ('name' in part) return part.isWord ? argument(part.name) : part.name;
    if ('loginPrefix' in part) return `${part.loginPrefix}xxxxx@`;
    if ('stagedPath' in part) return kind === 'error' ? finalPath(part.stagedPath) : part.stagedPath;
    if ('flag' in part) {
      const option = kind === 'error' && !isInCommand ? optionNames?.get(part.flag) : undefined;
      return option ?? `--${part.flag}`;
    }
    isInCommand = true;
    return part.program;
  };
  return parts.map(renderPart).join('');
}

function splitWords(words: string | NamedPath): Part[] {
  if (typeof words !== 'string') return [words];
  const parts: Part[] = [];
  let done = 0;
  for (const { 0: found, index, groups } of words.matchAll(PART)) {
    const [kind, text] = Object.entries(groups!).find(([, group]) => group !== undefined)!;
    parts.push(words.slice(done, index), { [kind]: text } as Part);
    done = index + found.length;
  }
  return [...parts, words.slice(done)];
}
