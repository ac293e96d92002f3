/** Builds HTML from templates that escape every inserted string. */
import { humanizeBytes, withCommas } from '../../base/text/humanize.ts';

/** HTML that is safe to insert as it is. */
export class Markup {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Content of an element or of a quoted attribute. `false` and `undefined` insert nothing. */
export type Content = Markup | string | number | false | undefined | readonly Content[];

/** Returns the template as markup. Line breaks in the template, and the indentation after them, are dropped. */
export function markup(template: TemplateStringsArray, ...contents: Content[]): Markup {
  return new Markup(template.map((text, i) => text.replaceAll(/\n */g, '') + encode(contents[i])).join(''));
}

function encode(content: Content): string {
  if (content === false || content === undefined) return '';
  if (content instanceof Markup) return content.text;
  if (typeof content === 'number') return String(Math.round(content * 100) / 100);
  if (typeof content !== 'string') return content.map(encode).join('');
  // Control and format characters are replaced, because they can hide or reorder the text around them.
  return content
    .replaceAll(/[\p{Cc}\p{Cf}]/gu, '\uFFFD')
    .replaceAll(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

export const countData = (count: number): Markup =>
  markup`<data value="${count}">${withCommas(count)}</data>`;

/** Returns a rounded size whose attributes hold the exact number of bytes. */
export const sizeData = (bytes: number): Markup =>
  markup`<data value="${bytes}" title="${withCommas(bytes)} bytes">${humanizeBytes(bytes)}</data>`;

/** Returns a table. The first cell of each row is its heading. */
export function htmlTable(id: string, headings: readonly string[], rows: readonly Content[][]): Markup {
  const body = rows.map(
    ([name, ...cells]) =>
      markup`<tr><th scope="row">${name}</th>${cells.map((cell) => markup`<td>${cell}</td>`)}</tr>`,
  );
  const head = headings.map((heading) => markup`<th scope="col">${heading}</th>`);
  return markup`<table id="${id}"><thead><tr>${head}</tr></thead><tbody>${body}</tbody></table>`;
}

/** Returns content that is collapsed on screen. */
export function collapsed(summary: string, content: Content): Markup {
  return markup`<details><summary>${summary}</summary>${content}</details>`;
}
