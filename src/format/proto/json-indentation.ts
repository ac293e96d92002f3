/** Decides whether a value can be printed with indentation. A long list far down would grow by the factor of its depth. */
import type { JsonValue } from './json-ids.ts';

/** Levels of indentation for each character of compact JSON. A large definition of a custom resource has about one. */
const LEVELS_RATIO_MAX = 4;
/** Levels that any value may have in all its lines. */
const FREE_LEVELS = 4096;
/** The YAML library overflows the stack at several hundred levels. */
const DEPTH_MAX = 100;

/** Returns whether the indentation of all lines is in proportion to the content. */
export function canIndent(root: JsonValue): boolean {
  let levelCount = 0;
  let length = 0;
  const measure = (value: JsonValue | undefined, depth: number): void => {
    levelCount += depth > DEPTH_MAX ? Infinity : depth;
    length += 2;
    if (typeof value === 'string') {
      length += value.length;
      // YAML indents each line of a text.
      for (let at = value.indexOf('\n'); at >= 0; at = value.indexOf('\n', at + 1)) levelCount += depth;
    } else if (Array.isArray(value)) for (const item of value) measure(item, depth + 1);
    else if (typeof value === 'object')
      for (const key in value) {
        length += key.length + '"":'.length;
        measure(value[key], depth + 1);
      }
  };
  measure(root, 0);
  return levelCount <= FREE_LEVELS + LEVELS_RATIO_MAX * length;
}
