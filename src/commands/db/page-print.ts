/** Formats pages as `bbolt page` does (bbolt v1.5 cmd/bbolt/command/command_page.go). */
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
import { type ByteFormat, formatBytes, type Parts, quotedParts } from './byte-format.ts';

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

export function bucketHeader(value: Uint8Array): { root: bigint; sequence: bigint } {
  return value.length < BUCKET_HEADER.size ? { root: 0n, sequence: 0n } : BUCKET_HEADER.decode(value);
}
