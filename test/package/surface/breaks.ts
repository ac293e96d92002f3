/** Compares a surface with that of a release, and looks for each break in the changelog. */
import { type Entry, entryKey, type Kind, REQUIRED } from './entry.ts';

export interface Break {
  name: string;
  change: string;
}

/** The kinds that the caller supplies. One more type or spelling is an addition there, but a change in a result. */
const INPUT_KINDS: ReadonlySet<Kind> = new Set(['command', 'exit', 'flag', 'option']);

const isPart = (name: string, owner: string): boolean =>
  name.startsWith(owner) && /^[ .=([{]/.test(name.slice(owner.length));

function isKept(old: Entry, now: Entry): boolean {
  if (!INPUT_KINDS.has(old.kind)) return old.traits.join() === now.traits.join();
  if (now.traits.includes(REQUIRED) && !old.traits.includes(REQUIRED)) return false;
  return old.traits.every((trait) => trait === REQUIRED || now.traits.includes(trait));
}

/** Returns the removed and changed names, and the new ones that are required. It omits the parts of a removed name. */
export function findBreaks(recorded: readonly Entry[], current: readonly Entry[]): Break[] {
  const before = new Set(recorded.map(entryKey));
  const after = new Map(current.map((now) => [entryKey(now), now]));
  const removed = recorded.filter((old) => !after.has(entryKey(old)));
  const added = current.filter((now) => !before.has(entryKey(now)));
  const selectOutermost = (entries: readonly Entry[]): Entry[] =>
    entries.filter(({ name }) => !entries.some((owner) => isPart(name, owner.name)));

  const breaks = [
    ...selectOutermost(removed).map(({ name }) => ({ name, change: 'is gone' })),
    ...selectOutermost(added)
      .filter(({ traits }) => traits.includes(REQUIRED))
      .map(({ name }) => ({ name, change: 'is new and required' })),
    ...recorded.flatMap((old) => {
      const now = after.get(entryKey(old));
      if (now === undefined || isKept(old, now)) return [];
      return [
        { name: old.name, change: `was (${old.traits.join('; ')}), and is (${now.traits.join('; ')})` },
      ];
    }),
  ];
  // A type has two entries: its export and its content.
  return [...new Map(breaks.map((found) => [found.name, found])).values()];
}

/** Returns the texts in backticks of the sections "Upgrade" of all versions after `version`. */
function listMentions(changelog: string, version: string): string[] {
  const isLater = (section: string): boolean =>
    (/^\d+\.\d+\.\d+/.exec(section)?.[0] ?? '').localeCompare(version, 'en', { numeric: true }) > 0;
  return changelog
    .replaceAll(/^ *```[^]*?^ *```/gm, '')
    .split(/^## /m)
    .filter(isLater)
    .flatMap((section) => section.split(/^### /m))
    .filter((subsection) => subsection.startsWith('Upgrade\n'))
    .flatMap((subsection) => subsection.match(/`[^`]+`/g) ?? [])
    .map((span) => span.slice(1, -1).replaceAll(/\s+/g, ' '));
}

/** Returns the name of a flag for all commands, or of an option for all functions. Other names stay as they are. */
function generalize(name: string): string {
  return name.replace(/^etcdkit [\w -]+? (?=--)/, 'etcdkit * ').replace(/^\w+(?=Options\.)/, '*');
}

/** Returns the breaks since `version` that the changelog does not name. */
export function selectUnannounced(breaks: readonly Break[], changelog: string, version: string): Break[] {
  const mentions = new Set(listMentions(changelog, version));
  return breaks.filter(({ name }) => !mentions.has(name) && !mentions.has(generalize(name)));
}
