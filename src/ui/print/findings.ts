/** Formats findings: each with its code, or grouped for a tired reader. */
import { basename, relative } from 'node:path';
import { plural } from '../../base/text/humanize.ts';
import { render } from '../../base/text/render.ts';
import { describeCode, describeWhere, type ErrorCode } from '../../errors.ts';
import type { FindingJson } from '../report-entry.ts';
import { hintSteps } from '../../base/text/step.ts';
import { shortNames } from './short-paths.ts';
import { hintLines, labeledLine } from './text.ts';

const SHOWN_PAGES = 3;
const HINT_INDENT = 13;

/** Returns the message with its location. `path` is the input, which the report has named already. */
function placedMessage({ message, where }: FindingJson, path: string): string {
  const { offset, unit, field } = where;
  const file = where.file ?? path;
  const inside = message.includes(basename(file)) ? '' : relative(path, file);
  const place = describeWhere({
    ...(unit !== null && { part: unit }),
    ...(field !== null && { field }),
    ...(offset !== null && { offset }),
    ...(inside && { file: inside.startsWith('..') ? file : inside }),
  });
  return render(place ? `${message} [${place}]` : message, { names: shortNames([path]) });
}

/** Formats one finding with its location and hint. */
export function findingLines(
  finding: FindingJson,
  path: string,
  { hasCode = true, hasHint = true } = {},
): string {
  const { severity, code } = finding;
  const line = labeledLine(
    severity.toUpperCase(),
    `${hasCode ? `${code}: ` : ''}${placedMessage(finding, path)}`,
  );
  return hasHint ? line + hintLines(hintSteps(finding), HINT_INDENT) : line;
}

/** Returns one sentence for each code, in the order of the first findings. */
export function groupFindings(
  findings: readonly FindingJson[],
  path: string,
): Array<{ text: string; count: number }> {
  return [...new Set(findings.map(({ code }) => code))].map((code) => {
    const group = findings.filter((finding) => finding.code === code);
    const [first] = group as [FindingJson];
    const pages = [...new Set(group.flatMap((finding) => readPage(finding) ?? []))].sort((a, b) => a - b);
    const count = group.length;
    if (pages.length > 1) {
      const ids = [...pages.slice(0, SHOWN_PAGES), ...(pages.length > SHOWN_PAGES ? ['…'] : [])];
      return {
        count,
        text: `${plural(pages.length, 'page')} (${ids.join(', ')}): ${describeCode(code as ErrorCode)}`,
      };
    }
    const where = { ...first.where, offset: null, ...(readPage(first) !== undefined && { unit: null }) };
    return {
      count,
      text: placedMessage({ ...first, where }, path) + (count > 1 ? ` (and ${count - 1} like it)` : ''),
    };
  });
}

function readPage({ where }: FindingJson): number | undefined {
  const id = /^page (\d+)$/.exec(where.unit ?? '')?.[1];
  return id === undefined ? undefined : Number(id);
}
