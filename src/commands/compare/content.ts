/** Describes the keys of a member, by which an operator can tell two histories apart. */
import { joinWithAnd, plural, withCommas } from '../../base/text/humanize.ts';
import { keyText } from '../../base/text/key-text.ts';
import type { OpenedInput } from '../../input/input.ts';
import { measureOpened } from '../../inspect/space/measure.ts';

const PREFIXES_SHOWN = 3;

export async function describeContent(input: OpenedInput): Promise<string> {
  const grouping = { by: 'kind or prefix', depth: 2, registryPrefix: undefined } as const;
  const options = { grouping, rowsMax: PREFIXES_SHOWN, report: () => {}, isVerified: true };
  const { revision = 0, rows, total } = await measureOpened(input, options);
  const largest = rows
    .filter(({ name, keyCount }) => name !== '' && keyCount > 0)
    .map(({ name, keyCount }) => `${withCommas(keyCount)} in ${keyText(name)}`);
  const groups = largest.length > 0 ? ` (${joinWithAnd(largest)})` : '';
  return `it has ${plural(total.keyCount, 'key')} at revision ${revision}${groups}`;
}
