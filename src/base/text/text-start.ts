/** Detects text files given in place of data, such as the error page of a failed download, a log or a script. */
import { readAt, type Source } from '../fs/source.ts';

const LENGTH_MIN = 16;
const LENGTH_MAX = 48;
/** Printable ASCII and whitespace. */
const TEXT = /^[\t\n\r\u0020-\u007e]*$/;

/** A word that announces a secret, an assignment, or the start of a token. The rest of the text is not shown. */
const SECRET = /(secret|passw(?:or)?d|token|key\b|=)\s*\S.*|(?=[\w+/]*\d)[\w+/]{16}.*/is;

/** The start of a web page, a log line, a comment or an error message. Any other text may be a bare password. */
const HARMLESS = /^\s*(?:[<{#]|error\b|warning\b|usage\b|deprecated\b)/i;

/** Returns a phrase such as `text that begins with "<html>"`, or undefined if the file is not text. A folder of backups can hold keys. */
export function textStart(source: Source): string | undefined {
  if (source.size < LENGTH_MIN) return undefined;
  const start = Buffer.from(readAt(source, 0, Math.min(LENGTH_MAX, source.size))).toString('latin1');
  if (!TEXT.test(start)) return undefined;
  const quoted = JSON.stringify(start.replace(SECRET, '$1…').replaceAll(/\s+/g, ' ').trim());
  return HARMLESS.test(start) ? `text that begins with ${quoted}` : 'text';
}
