/**
 * A sentence with commands: the one form of hints, warnings and next steps. A text is a command only if {@link step} has
 * received it as one, so a file name or a key never becomes one.
 *
 * Errors, findings and results document their hints and warnings as strings. This module renders those, and keeps the steps
 * beside them under a symbol, which JSON omits. Printers ask for the steps, and never read the strings.
 */
import type { ShellText, Words } from './shell.ts';

/** One step, with the commands that carry it out. */
export interface Step {
  /** The step in words. */
  text: string;
  /** Shell commands, each of which needs the success of the one before. Without any, the step is done by hand. */
  commands: string[];
}

/** A step, or the words of one that has no command. */
export type Sentence = Words | Step;

/** Advice for the operator: one sentence, or one for each line. */
export type Hint = Sentence | readonly Sentence[];

/** Key of the steps from which the strings of an object or a list were rendered. */
export const STEPS = Symbol('steps');

/** Returns a step. Its text is empty if the command speaks for itself. */
export const step = (text: Words, ...commands: Array<ShellText | readonly ShellText[]>): Step => ({
  text,
  commands: commands.flat(),
});

export function toSteps(hint: Hint = []): Step[] {
  return [hint].flat().map((sentence) => (typeof sentence === 'string' ? step(sentence) : sentence));
}

/** Returns the string of a step. One command follows the words, and several get a line each. */
export function stepText({ text, commands }: Step): string {
  if (commands.length > 1) return [`${text}:`, ...commands].join('\n  ');
  return [text, ...commands].filter(Boolean).join(': ');
}

const hintText = (steps: readonly Step[]): string => steps.map(stepText).join('\n');

/** Returns the field `hint` with its steps, to be spread into a finding. An empty hint has no field. */
export function hinted(hint: Hint | undefined): { hint?: string } {
  const steps = toSteps(hint);
  const text = hintText(steps);
  if (text === '') return {};
  const isPlain = steps.length === 1 && steps[0]!.commands.length === 0;
  return { hint: text, ...(!isPlain && { [STEPS]: steps }) };
}

/** Attaches steps to an error or a part of a result, where a caller of the library does not see them. */
export function withSteps<Holder extends object>(holder: Holder, steps: readonly Step[]): Holder {
  return Object.defineProperty(holder, STEPS, { value: steps, writable: true, configurable: true });
}

/** Returns the attached steps. */
export const attachedSteps = (holder: object): Step[] => (holder as { [STEPS]?: Step[] })[STEPS] ?? [];

/** Returns the hint of an error or a finding as steps. A hint that was set as a string has no command. */
export function hintSteps(holder: { readonly hint?: string | null | undefined }): Step[] {
  if (!holder.hint) return [];
  const steps = attachedSteps(holder);
  return hintText(steps) === holder.hint ? steps : [step(holder.hint)];
}

/** Returns the strings of a list in a result, such as its warnings. */
export function renderList(sentences: readonly Sentence[]): string[] {
  const steps = toSteps(sentences);
  return withSteps(steps.map(stepText), steps);
}

/** Returns a list of a result as steps. An item that did not come through {@link renderList} has no command. */
export function listSteps(texts: readonly string[]): Step[] {
  const steps = attachedSteps(texts);
  return texts.map((text) => steps.find((known) => stepText(known) === text) ?? step(text));
}
