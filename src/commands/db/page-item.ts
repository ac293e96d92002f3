/** The JSON of `db page`. */
import {
  HEADER_SIZE,
  META_LAYOUT,
  PAGE_FREELIST,
  PAGE_META,
  pageTypeName,
} from '../../format/bolt/layout.ts';
import type { Page } from '../../format/bolt/page.ts';
import { elementsOf, freelistOf, type RawElement } from '../../format/bolt/raw-pages.ts';
import { type ByteFormat, formatText } from './byte-format.ts';
import { type Annotation, toAnnotation } from './explained.ts';
import { bucketHeader } from './page-print.ts';
import type { ShownPage } from './page.ts';
import type { PageKind } from '../../inspect/pages/survey.ts';

/** A page as it is stored. The fields of its header are null if it is unreadable. */
export interface DbPageItem {
  /** Id of the page. */
  page: number;
  /** Type in the header. */
  type: string | null;
  /** The actual use of a page that is unreadable or explained. */
  kind: PageKind | null;
  /** Number of elements in the header. */
  elementCount: number | null;
  /** Number of overflow pages. */
  overflowCount: number | null;
  /** Size with the overflow pages. */
  sizeBytes: number | null;
  /** The reason why the page is unreadable. */
  problem: string | null;
  /** The fields of a meta page by name, as decimal numbers of up to 64 bits. */
  meta: { [field: string]: string } | null;
  /** The ids in a freelist page. */
  freePages: number[] | null;
  /** The elements of a leaf or a branch. An element that lies outside the page is null. */
  elements: Array<PageElement | null> | null;
  /** The meaning of every byte, with the option `explain`. */
  annotations: Annotation[] | null;
}

interface PageElement {
  /** The key. */
  key: string;
  /** The value, unless the element is a bucket or belongs to a branch. */
  value: string | null;
  /** Id of the child of a branch, or of the root page of a bucket. It is 0 for an inline bucket. */
  page: number | null;
  /** Sequence of a bucket: a 64-bit number in decimal. */
  sequence: string | null;
}

/** Returns the fields of the header. */
export function summarizePage(shown: ShownPage) {
  const { id, page } = shown;
  return {
    page: id,
    type: page ? pageTypeName(page.flags) : null,
    kind: shown.page ? (shown.explained?.owner.kind ?? null) : shown.kind,
    elementCount: page?.count ?? null,
    overflowCount: page?.overflow ?? null,
    sizeBytes: page?.size ?? null,
  };
}

export function toPageItem(shown: ShownPage, format: ByteFormat): DbPageItem {
  const { page, explained } = shown;
  const isNode = page && (page.isLeaf || page.isBranch);
  return {
    ...summarizePage(shown),
    problem: shown.page ? null : shown.problem.message,
    meta: page?.flags === PAGE_META ? decodeMetaFields(page) : null,
    freePages: page?.flags === PAGE_FREELIST ? Array.from(freelistOf(page).ids(), Number) : null,
    elements: isNode ? Array.from(elementsOf(page), (element) => toElement(element, format)) : null,
    annotations: explained ? Array.from(explained.notes, toAnnotation) : null,
  };
}

function decodeMetaFields({ bytes, start }: Page): DbPageItem['meta'] {
  const fields = Object.entries(META_LAYOUT.decode(bytes, start + HEADER_SIZE));
  return Object.fromEntries(fields.map(([name, value]) => [name, String(value)]));
}

function toElement(element: RawElement, format: ByteFormat): PageElement | null {
  const { value, child, isBucket, isOutside } = element;
  if (isOutside) return null;
  const key = formatText(element.key, format === 'redacted' ? 'auto' : format);
  if (child !== undefined) return { key, value: null, page: Number(child), sequence: null };
  if (!isBucket) return { key, value: formatText(value, format), page: null, sequence: null };
  const { root, sequence } = bucketHeader(value);
  return { key, value: null, page: Number(root), sequence: String(sequence) };
}
