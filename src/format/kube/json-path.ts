/** Evaluates the JSONPath of a printer column. Kubernetes' dialect is first rewritten to that of RFC 9535. */
import { compile, JSONPathError, type JSONValue } from 'json-p3';
import type { JsonObject, JsonValue } from '../proto/json-ids.ts';

/** Quoted text, a decimal number in a filter, or a member name after a dot. In Kubernetes that name may hold `-`, `/` and `\.`. */
const TOKEN = /("[^"]*"|'[^']*')|(?<=[=<> ])\d+\.\d+|(\.\.?)((?:\\.|[^\s.[\]()=!<>*,])+)/g;

const withoutEscapes = (name: string): string => name.replaceAll(/\\(.)/g, '$1');

function toStandardPath(path: string): string {
  const rewritten = path.replaceAll(TOKEN, (token, quoted?: string, dots?: string, name = '') => {
    if (quoted !== undefined) return JSON.stringify(withoutEscapes(quoted.slice(1, -1)));
    if (dots === undefined) return token;
    return `${dots === '..' ? dots : ''}[${JSON.stringify(withoutEscapes(name as string))}]`;
  });
  return `$${rewritten.replace(/^\$/, '')}`;
}

/** Returns a function that finds the first match. An invalid path matches nothing. */
export function compileJsonPath(path: string): (object: JsonObject) => JsonValue | undefined {
  const query = ignoringPathErrors(() => compile(toStandardPath(path)));
  return (object) =>
    ignoringPathErrors(() => query?.match(object as JSONValue)?.value as JsonValue | undefined);
}

function ignoringPathErrors<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (error instanceof JSONPathError) return undefined;
    throw error;
  }
}
