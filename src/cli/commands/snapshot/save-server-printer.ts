/** Formats the report of a backup fetched from a server. */
import { humanizeBytes } from '../../../bytes/text/humanize.ts';
import type { FetchReport } from '../../../ops/snapshot/fetch.ts';
import type { ReportEntry } from '../../print/report.ts';
import { labeledLine as line, tookLine } from '../../print/text.ts';

/** Returns the text report. */
export function fetchText(report: FetchReport): string {
  const { serverVersion, revision, keyCount, sizeBytes, sha256, tookMs } = report;
  const keys = keyCount === 1 ? '1 key' : `${keyCount} keys`;
  let text = `saved ${report.endpoint} as ${report.output}\n`;
  text += line(
    'server',
    serverVersion === undefined ? 'version not reported' : `storage version ${serverVersion}`,
  );
  text += line('backup', `revision ${revision}, ${keys}, ${humanizeBytes(sizeBytes)}, verified in full`);
  text += line('SHA-256', Buffer.from(sha256).toString('hex'));
  return text + tookLine(tookMs);
}

/** Returns the entry for `json`, `table` and `fields`. */
export function fetchEntry(report: FetchReport): ReportEntry {
  const { sizeBytes } = report;
  return [
    { json: 'endpoint', field: 'Endpoint', column: 'endpoint', value: report.endpoint },
    { json: 'output', field: 'Output', column: 'output', value: report.output },
    { json: 'serverVersion', field: 'Server version', column: 'version', value: report.serverVersion ?? '' },
    { json: 'revision', field: 'Revision', column: 'revision', value: report.revision },
    { json: 'keys', field: 'Keys', column: 'keys', value: report.keyCount },
    { json: 'size', field: 'Size', column: 'size', value: sizeBytes, cell: humanizeBytes(sizeBytes) },
    { json: 'sha256', field: 'SHA-256', value: Buffer.from(report.sha256).toString('hex') },
    { json: 'tookMs', field: 'Took ms', value: Math.round(report.tookMs) },
  ];
}
