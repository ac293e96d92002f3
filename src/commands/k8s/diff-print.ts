/** The text of `k8s diff`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { plural, withCommas } from '../../base/text/humanize.ts';
import { attachedSteps } from '../../base/text/step.ts';
import type { FieldManager } from '../../format/kube/managers.ts';
import type { JsonValue } from '../../format/proto/json-ids.ts';
import { CHANGES } from '../../inspect/diff/group-counts.ts';
import type { TreeChange } from '../../inspect/value-diff/trees.ts';
import { flagText } from '../../ui/flags.ts';
import { labeledLine, labeledLines, nextStepLines, wrapped } from '../../ui/print/text.ts';
import { COLOURS, SIGNS, valueChangeText } from '../../ui/print/value-changes.ts';
import type { Terminal } from '../../ui/terminal.ts';
import type { ValueChangeJson } from '../../ui/value-change-json.ts';
import type { K8sDiffSide, K8sDiffResult } from './diff.ts';
import type { ObjectChange } from './object-change.ts';

type Paint = Terminal['paint'];

const INDENT = '    ';

export function diffText(result: K8sDiffResult, paint: Paint): string {
  const head = (sign: string, { path, revision }: K8sDiffSide): string =>
    `${paint('bold', `${sign} ${escapeControls(path)}@${revision}`)}\n`;
  return [
    head('---', result.before),
    head('+++', result.after),
    ...result.items.map((change) => changeLines(change, paint)),
    summaryLines(result),
    labeledLines('warning', result.warnings),
    ...attachedSteps(result.next).map(nextStepLines),
  ].join('');
}

function changeLines(
  { change, resource, namespace, name, values, managers }: ObjectChange,
  paint: Paint,
): string {
  const title = `${SIGNS[change]} ${resource}/${name}${namespace === null ? '' : ` in ${namespace}`}`;
  return [
    `${paint(COLOURS[change], escapeControls(title))}\n`,
    ...managers.map((manager) => `${INDENT}${escapeControls(describeManager(manager))}\n`),
    values
      ? valueChangeText(values.map(toTreeChange), paint, INDENT)
      : `${INDENT}its fields are unreadable\n`,
  ].join('');
}

function describeManager({ name, subresource, changedAt }: FieldManager): string {
  return [`by ${name}`, subresource && `(${subresource})`, changedAt && `at ${changedAt}`]
    .filter(Boolean)
    .join(' ');
}

function toTreeChange({ change, field: path, before, after, lines }: ValueChangeJson): TreeChange {
  if (lines.length > 0) return { path, lines };
  return {
    path,
    ...(change !== 'added' && { before: before as JsonValue }),
    ...(change !== 'removed' && { after: after as JsonValue }),
  };
}

function summaryLines({ items, hiddenCount, output, patchCount, leftOut }: K8sDiffResult): string {
  const counts = CHANGES.flatMap((kind) => {
    const count = items.filter(({ change }) => change === kind).length;
    return count > 0 ? `${withCommas(count)} ${kind}` : [];
  });
  let text = wrapped('', counts.length > 0 ? counts.join(', ') : 'no changes');
  if (hiddenCount > 0)
    text += labeledLine(
      'hidden',
      `${plural(hiddenCount, 'object')}; see ${flagText('show-generated')} and ${flagText('show-status')}`,
    );
  if (output !== null) text += labeledLine('patches', `for ${plural(patchCount, 'object')}, in ${output}`);
  for (const { reason, objectCount, firstKey } of leftOut)
    text += labeledLine(
      'left out',
      `${firstKey}${objectCount > 1 ? ` and ${objectCount - 1} more` : ''}: ${reason}`,
    );
  return text;
}
