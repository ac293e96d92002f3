/** Prints `"Name" : value` lines with unquoted strings, as etcdutl does. */
import { escapeControls } from '../../base/text/go-text.ts';
import { plainText, type Report } from '../report-entry.ts';

export function printFields(report: Report): string {
  let text = '';
  for (const entry of report.entries) {
    for (const item of entry) {
      if (item.field !== undefined)
        text += `${escapeControls(`"${item.field}" : ${plainText(item.value)}`)}\n`;
    }
  }
  return text;
}
