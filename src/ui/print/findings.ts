/** Formats findings: each with its code, or grouped for a tired reader. */
import { basename, relative } from 'node:path';
import { plural } from '../../base/text/humanize.ts';
import { describeCode, describeWhere, type Finding } from '../../errors.ts';
import { hintLines, labeledLine } from './text.ts';

const SHOWN_PAGES = 3;
const HINT_INDENT = 13;

/** Returns the message with its location. `path` is the input, which the report has named already. */
function placedMessage({ message, where }: Finding, path: string): string {
  const { file = path, ...inFile } = where;
  const inside = message.includes(basename(file)) ? '' : relative(path, file);
  const place = describeWhere({
    ...inFile,
    ...(inside && { file: inside.startsWith('..') ? file : inside }),
  });
  return place ? `${message} [${place}]` : message;
}

/** Formats one finding with its location and hint. */
export function findingLines(finding: Finding, path: string, { hasCode = true } = {}): string {
  const { severity, code, hint } = finding;
  const line = labeledLine(
    severity.toUpperCase(),
    `${hasCode ? `${code}: ` : ''}${placedMessage(finding, path)}`,
  );
  return line + hintLines(hint, HINT_INDENT);
}

/** Returns one sentence for each code, in the order of the first findings. */
export function groupFindings(
  findings: readonly Finding[],
  path: string,
): Array<{ text: string; count: number }> {
  return [...new Set(findings.map(({ code }) => code))].map((code) => {
    const group = findings.filter((finding) => finding.code === code);
    const [first] = group as [Finding];
    const pages = [...new Set(group.flatMap(({ where }) => where.page ?? []))].sort((a, b) => a - b);
    const count = group.length;
    if (pages.length > 1) {
      const ids = [...pages.slice(0, SHOWN_PAGES), ...(pages.length > SHOWN_PAGES ? ['…'] : [])];
      return { count, text: `${plural(pages.length, 'page')} (${ids.join(', ')}): ${describeCode(code)}` };
    }
    const { offset: _, page: __, ...where } = first.where;
    return {
      count,
      text: placedMessage({ ...first, where }, path) + (count > 1 ? ` (and ${count - 1} like it)` : ''),
    };
  });
}
