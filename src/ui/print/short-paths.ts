/** Shortens the long paths that a report has already named. It is for sentences only: a command needs the whole path. */
import { basename } from 'node:path';

/** A path up to this length is always printed whole. The names that `backup` writes are longer. */
const LENGTH_MAX = 60;
const TAIL_LENGTH_MIN = 12;
/** A file name up to this length is not cut. */
const NAME_LENGTH_MAX = 32;

export type Shorten = (sentence: string) => string;

export const hasLongName = (path: string): boolean => basename(path).length > NAME_LENGTH_MAX;

/** Returns a function that replaces each long one of `paths` with its end, such as `…-k4-7b114207.db.gz`. */
export function shortenPaths(paths: readonly string[]): Shorten {
  // One path can contain another.
  const long = paths.filter((path) => path.length > LENGTH_MAX).sort((a, b) => b.length - a.length);
  return (sentence) =>
    long.reduce((text, path) => text.replaceAll(path, () => shorten(path, paths)), sentence);
}

/** Like {@link shortenPaths}, but the first mention of `path` stays whole. */
export function shortenRepeats(sentence: string, path: string): string {
  const end = sentence.indexOf(path) + path.length;
  return sentence.slice(0, end) + shortenPaths([path])(sentence.slice(end));
}

/** Returns the shortest end of `path` that begins at a separator, and with which no other path ends. */
function shorten(path: string, paths: readonly string[]): string {
  const others = paths.filter((other) => other !== path);
  const separator = hasLongName(path) ? /^[/_-]/ : /^\//;
  for (let start = path.length - TAIL_LENGTH_MIN; start > 0; start--) {
    const tail = path.slice(start);
    if (separator.test(tail) && !others.some((other) => other.endsWith(tail))) return `…${tail}`;
  }
  return path;
}
