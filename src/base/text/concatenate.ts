/** Joins the parts of a nested text. */

/** Like `join`, but V8 links the parts instead of copying them, which it would do again at each level of nesting. */
export function concatenate(parts: readonly string[], separator: string): string {
  let text = parts[0] ?? '';
  for (let index = 1; index < parts.length; index++) text += separator + parts[index];
  return text;
}
