/** Formats pages as `bbolt page` does (bbolt v1.5 cmd/bbolt/command/command_page.go), and as report entries. */
import { isPrintable } from '../../base/text/go-text.ts';
import {
  HEADER_SIZE,
  META_LAYOUT,
  BUCKET_HEADER,
  PAGE_FREELIST,
  PAGE_META,
  pageTypeName,
} from '../../format/bolt/layout.ts';
import type { Page } from '../../format/bolt/page.ts';
import { elementsOf, freelistOf, type RawElement } from '../../format/bolt/raw-pages.ts';
import type { ShownPage } from './page.ts';
import { type ByteFormat, formatBytes, formatText, quotedParts } from './byte-format.ts';
import type { ReportEntry, ReportValue } from '../../ui/report-entry.ts';
import type { Parts } from '../../ui/print/rows.ts';

export const PAGE_SEPARATOR = `${'='.repeat(47)}\n`;

export function* pageText(shown: ShownPage, format: ByteFormat): Generator<string | Uint8Array> {
  const { id, page } = shown;
  if (!page) {
    // The typo is copied from bbolt, because scripts match this line.
    yield `Prining page ${id} failed: ${shown.problem.upstream ?? shown.problem.message}. Continuing...\n`;
    return;
  }
  yield `Page ID:    ${id}\nPage Type:  ${pageTypeName(page.flags)}\n`;
  yield `Total Size: ${page.size} bytes\nOverflow pages: ${page.overflow}\n`;
  if (page.flags === PAGE_META) yield metaText(page);
  else if (page.flags === PAGE_FREELIST) yield* freelistText(page);
  else if (page.isLeaf || page.isBranch) yield* nodeText(page, format);
}

function metaText(page: Page): string {
  const meta = META_LAYOUT.decode(page.bytes, page.start + HEADER_SIZE);
  const hex = (value: number | bigint, width: number): string => value.toString(16).padStart(width, '0');
  const lines = [
    `Version:    ${meta.version}`,
    `Page Size:  ${meta.pageSize} bytes`,
    `Flags:      ${hex(meta.flags, 8)}`,
    `Root:       <pgid=${meta.root}>`,
    `Freelist:   <pgid=${meta.freelist}>`,
    `HWM:        <pgid=${meta.highWaterMark}>`,
    `Txn ID:     ${meta.txid}`,
    `Checksum:   ${hex(meta.checksum, 16)}`,
  ];
  return `${lines.join('\n')}\n\n`;
}

function* freelistText(page: Page): Generator<string> {
  const { count, ids } = freelistOf(page);
  yield `Item Count: ${count}\nOverflow: ${page.overflow}\n\n`;
  for (const id of ids()) yield `${id}\n`;
  yield '\n';
}

function* nodeText(page: Page, format: ByteFormat): Generator<string | Uint8Array> {
  yield `Item Count: ${page.count}\n\n`;
  for (const element of elementsOf(page)) {
    if (element.isOutside) {
      yield `item ${element.index} lies outside the page\n`;
      continue;
    }
    yield* isPrintable(element.key) ? quotedParts(element.key) : formatBytes(element.key, 'hex');
    yield ': ';
    yield* elementText(element, format);
    yield '\n';
  }
  yield '\n';
}

function elementText({ child, isBucket, value }: RawElement, format: ByteFormat): Parts {
  if (child !== undefined) return [`<pgid=${child}>`];
  if (!isBucket) return formatBytes(value, format);
  const { root, sequence } = bucketHeader(value);
  return [`<pgid=${root},seq=${sequence}>`];
}

function bucketHeader(value: Uint8Array): { root: bigint; sequence: bigint } {
  return value.length < BUCKET_HEADER.size ? { root: 0n, sequence: 0n } : BUCKET_HEADER.decode(value);
}

export function pageEntry(shown: ShownPage, format: ByteFormat): ReportEntry {
  const { id, page } = shown;
  if (!page) {
    return [
      { json: 'id', field: 'ID', column: 'id', value: id },
      { field: 'Type', column: 'type', value: shown.kind },
      { json: 'kind', value: shown.kind },
      { json: 'problem', value: shown.problem.message },
      { field: 'Items', column: 'items', value: '' },
      { field: 'Overflow', column: 'overflow', value: '' },
      { field: 'Size', column: 'size', value: '' },
    ];
  }
  return [
    { json: 'id', field: 'ID', column: 'id', value: id },
    { json: 'type', field: 'Type', column: 'type', value: pageTypeName(page.flags) },
    { json: 'count', field: 'Items', column: 'items', value: page.count },
    { json: 'overflow', field: 'Overflow', column: 'overflow', value: page.overflow },
    { json: 'size', field: 'Size', column: 'size', value: page.size },
    ...contentItems(page, format),
  ];
}

function contentItems(page: Page, format: ByteFormat): ReportEntry {
  if (page.flags === PAGE_META)
    return [{ json: 'meta', value: { ...META_LAYOUT.decode(page.bytes, page.start + HEADER_SIZE) } }];
  if (page.flags === PAGE_FREELIST) return [{ json: 'free', value: [...freelistOf(page).ids()] }];
  if (!page.isLeaf && !page.isBranch) return [];
  return [{ json: 'items', value: [...elementsOf(page)].map((element) => elementJson(element, format)) }];
}

function elementJson(
  { key, value, child, isBucket, isOutside }: RawElement,
  format: ByteFormat,
): ReportValue {
  if (isOutside) return null;
  const shownKey = formatText(key, format === 'redacted' ? 'auto' : format);
  if (child !== undefined) return { key: shownKey, page: child };
  if (isBucket) return { key: shownKey, bucket: { ...bucketHeader(value) } };
  return { key: shownKey, value: formatText(value, format) };
}
