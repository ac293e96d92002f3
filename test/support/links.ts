/** Reads the relative links of Markdown pages, in the checkout or in a release. All paths are relative to `root`. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export interface Link {
  page: string;
  target: string;
  anchor: string | undefined;
}

/** Returns the anchors of a page's headings, as GitHub forms them. */
function readAnchors(path: string): string[] {
  const headings = readFileSync(path, 'utf8').match(/(?<=^#+ ).*/gm) ?? [];
  return headings.map((heading) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

export function readLinks(root: string, pages: readonly string[]): Link[] {
  return pages.flatMap((page) => {
    const matches = readFileSync(join(root, page), 'utf8').matchAll(/\]\(([\w./-]*)(?:#([\w-]+))?\)/g);
    return Array.from(matches, ([, file, anchor]) => ({
      page,
      target: file ? join(dirname(page), file) : page,
      anchor,
    }));
  });
}

/** Returns the links to a file or a heading that does not exist. By default, it reads all pages below `root`. */
export function findDeadLinks(root: string, pages: readonly string[] = listPages(root)): Link[] {
  return readLinks(root, pages).filter(({ target, anchor }) => {
    const path = join(root, target);
    if (!existsSync(path)) return true;
    return anchor !== undefined && !readAnchors(path).includes(anchor);
  });
}

function listPages(root: string): string[] {
  return readdirSync(root, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.md'));
}
