/** Shortens the long paths that a report has already named. It is for sentences only: a command needs the whole path. */
import { basename } from 'node:path';
import { DisplayNames } from '../../base/text/display-names.ts';

/** A path up to this length is always printed whole. The names that `backup` writes are longer. */
const LENGTH_MAX = 60;
const TAIL_LENGTH_MIN = 12;
/** A file name up to this length is not cut. */
const NAME_LENGTH_MAX = 32;

export const hasLongName = (path: string): boolean => basename(path).length > NAME_LENGTH_MAX;

/** Returns the names that stand for the long ones of `paths`, such as `…-k4-7b114207.db.gz`. */
export function shortNames(paths: readonly string[]): DisplayNames {
  const names = new DisplayNames();
  for (const path of paths) if (path.length > LENGTH_MAX) names.add(path, shorten(path, paths));
  return names;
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
