/** Compares two multi-line texts in the format of `diff -u`. */
import { structuredPatch } from 'diff';

const CONTEXT_LINES = 2;
/** Maximum number of inserted and deleted lines. The run time is quadratic in this number. */
const EDITS_MAX = 1000;
/** Limit on the square of that number for each character, because one value can hold many texts of short lines. */
const COST_RATIO_MAX = 16;
const LINES_MAX = 100_000;

/** Returns the hunks with their headers, or undefined if the texts are too long or too different to compare quickly. */
export function diffLines(before: string, after: string): string[] | undefined {
  if (countLines(before) + countLines(after) > LINES_MAX) return undefined;
  const isOpen = !before.endsWith('\n') && !after.endsWith('\n');
  // If neither text ends in a newline, add one to suppress the "No newline at end of file" markers.
  const end = isOpen ? '\n' : '';
  const affordable = Math.ceil(Math.sqrt(COST_RATIO_MAX * (before.length + after.length)));
  const options = { context: CONTEXT_LINES, maxEditLength: Math.min(EDITS_MAX, affordable) };
  const patch = structuredPatch('', '', before + end, after + end, '', '', options);
  return patch?.hunks.flatMap(({ oldStart, oldLines, newStart, newLines, lines }) => [
    `@@ -${oldStart},${oldLines} +${newStart},${newLines} @@`,
    ...lines,
  ]);
}

function countLines(text: string): number {
  let count = 1;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) count++;
  return count;
}
