/** Quoting for commands that the operator copies into a shell. */

/**
 * Quotes a word for a POSIX shell if necessary. Control characters are written as `printf` escapes, so that the result
 * is safe to print to a terminal.
 */
export function argument(word: string): string {
  if (/^[\w@%+=:,./-]+$/.test(word)) return word;
  if (/\p{Cc}/u.test(word)) return `"$(printf %b ${argument(word.replaceAll(/[\p{Cc}\\]/gu, octalEscape))})"`;
  return `'${word.replaceAll("'", String.raw`'\''`)}'`;
}

/** Like {@link argument}, but prefixes `./` to a path that a command would read as a flag. */
export function pathArgument(path: string): string {
  return argument(/^-./s.test(path) ? `./${path}` : path);
}

function octalEscape(character: string): string {
  return Array.from(Buffer.from(character), (byte) => `\\0${byte.toString(8).padStart(3, '0')}`).join('');
}
