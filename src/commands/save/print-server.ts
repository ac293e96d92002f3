/** Formats the report of a backup fetched from a server. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { FetchReport } from './fetch.ts';
import { labeledLine as line, tookLine } from '../../ui/print/text.ts';

/** Returns the text report. */
export function fetchText(report: FetchReport): string {
  const { serverVersion, revision, keyCount, sizeBytes, sha256, tookMs } = report;
  const keys = keyCount === 1 ? '1 key' : `${keyCount} keys`;
  let text = `saved ${report.endpoint} as ${report.output}\n`;
  text += line(
    'server',
    serverVersion === undefined ? 'version not reported' : `storage version ${serverVersion}`,
  );
  text += line('backup', `revision ${revision}, ${keys}, ${humanizeBytes(sizeBytes)}, verified`);
  text += line('SHA-256', Buffer.from(sha256).toString('hex'));
  return text + tookLine(tookMs);
}
