/** The literal values of a field or an option. */
import { CODES } from '../../../src/errors.ts';
import { CAUSE_IDS } from '../../../src/host/doctor/causes.ts';
import { entry, type Entry, type Kind } from './entry.ts';

/** Lists whose words are recorded once, and not for each field that holds them. */
const SHARED_WORDS: Readonly<Record<string, readonly string[]>> = {
  ErrorCode: Object.keys(CODES),
  CauseId: CAUSE_IDS,
};

/** Returns an entry for each word, so that a new word is an addition. */
export function describeWords(kind: Kind, path: string, words: readonly unknown[]): Entry[] {
  const shared = Object.entries(SHARED_WORDS).filter(([, list]) =>
    list.every((word) => words.includes(word)),
  );
  const own = words.filter((word) => !shared.some(([, list]) => list.includes(word as string)));
  return [
    ...shared.map(([name]) => entry(kind, path, name)),
    ...own.flatMap((word) =>
      typeof word === 'string' || typeof word === 'number'
        ? [entry(kind, path, `${typeof word} literal`), entry(kind, `${path}=${word}`)]
        : [entry(kind, path, String(word))],
    ),
  ];
}
