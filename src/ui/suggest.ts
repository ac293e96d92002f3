/** Suggestions for a mistyped command or flag. */

const SUGGESTION_COUNT_MAX = 3;

/** Returns the names that `word` abbreviates. If there are none, returns the names that are the fewest typos away. */
export function similarNames(word: string, names: readonly string[]): string[] {
  if (word === '') return [];
  const longer = names.filter((name) => name.startsWith(word));
  if (longer.length > 0) return longer;
  // Two typos turn a short word into an unrelated one.
  const typoCountMax = word.length < 6 ? 1 : 2;
  const counts = names.map((name) =>
    Math.abs(name.length - word.length) > typoCountMax ? Infinity : countTypos(word.toLowerCase(), name),
  );
  const fewest = Math.min(typoCountMax, ...counts);
  return names.filter((_, i) => counts[i] === fewest).slice(0, SUGGESTION_COUNT_MAX);
}

/** Returns the edit distance. A typo is a missing, extra or wrong letter, or two swapped neighbours. */
function countTypos(a: string, b: string): number {
  const rows = [Array.from({ length: b.length + 1 }, (_, j) => j)];
  for (let i = 1; i <= a.length; i++) {
    const above = rows[i - 1]!;
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const replaced = above[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      row.push(
        Math.min(above[j]! + 1, row[j - 1]! + 1, replaced, isSwap ? rows[i - 2]![j - 2]! + 1 : Infinity),
      );
    }
    rows.push(row);
  }
  return rows[a.length]![b.length]!;
}
