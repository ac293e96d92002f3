/** One name of the documented surface, and its line in a file of `fixtures/surface`. */
import assert from 'node:assert/strict';

const KINDS = [
  'cause',
  'code',
  'command',
  'exit',
  'export',
  'field',
  'flag',
  'metric',
  'option',
  'type',
  'variable',
] as const;

export type Kind = (typeof KINDS)[number];

export interface Entry {
  kind: Kind;
  /** The name as the changelog must spell it. The name of a part begins with the name of its owner. */
  name: string;
  /** Its types, and its other spellings. */
  traits: readonly string[];
}

/** The trait of a flag or an option that the caller must pass. */
export const REQUIRED = 'required';

export const entry = (kind: Kind, name: string, ...traits: string[]): Entry => ({ kind, name, traits });

export const entryKey = ({ kind, name }: Entry): string => `${kind} ${name}`;

/** Joins the entries of one name, such as a field that several alternatives of a union have. */
export function mergeEntries(entries: readonly Entry[]): Entry[] {
  const merged = new Map<string, Entry>();
  for (const next of entries) {
    const traits = new Set([...(merged.get(entryKey(next))?.traits ?? []), ...next.traits]);
    merged.set(entryKey(next), { ...next, traits: [...traits].sort() });
  }
  return [...merged.keys()].sort().map((key) => merged.get(key)!);
}

export function encodeEntries(entries: readonly Entry[]): string {
  const encode = (next: Entry): string =>
    next.traits.length === 0 ? entryKey(next) : `${entryKey(next)}: ${next.traits.join('; ')}`;
  return entries.map((next) => `${encode(next)}\n`).join('');
}

export function decodeEntries(text: string): Entry[] {
  return text
    .trimEnd()
    .split('\n')
    .map((line) => {
      const [, word, name, traits] = /^(\w+) (.+?)(?:: (.+))?$/.exec(line) ?? [];
      const kind = KINDS.find((known) => known === word);
      assert.ok(kind && name, `not a line of a surface: ${line}`);
      return { kind, name, traits: traits?.split('; ') ?? [] };
    });
}
