/** `report`: writes the results of `verify`, `du` and `diff`, and a map of the pages, as one HTML file. */
import { sh } from '../../base/text/shell.ts';
import type { VerifyReport } from '../../check/report.ts';
import type { Context } from '../../context.ts';
import { OutputFile } from '../../output/file.ts';
import { type FigureOptions, gatherFigures } from './figures.ts';
import { renderPage } from './page.ts';
import { Redaction } from './redaction.ts';

export interface HtmlReportOptions extends FigureOptions {
  /** Path of the HTML file. If it exists, `restore.target-exists` is thrown. */
  output: string;
  /** Whether to replace the names of keys, prefixes, namespaces and custom resources with numbers. */
  hidesKeys?: boolean | undefined;
}

/** The result of `report`. Sizes are in bytes. */
export interface HtmlReport {
  output: string;
  /** Size of the HTML file. */
  sizeBytes: number;
  /** Result of `snapshot verify` for each input. Unlike the file, these results can name keys. */
  inputs: VerifyReport[];
}

/** Writes the report. Damage is shown in the report. Throws if an input is missing or cannot be accessed. */
export async function writeHtmlReport(
  path: string,
  options: HtmlReportOptions,
  context: Context,
): Promise<HtmlReport> {
  const { output, other, walDir, hidesKeys = false } = options;
  const paths = [path, other, walDir].filter((input) => input !== undefined);
  const file = new OutputFile(output, { inputs: paths }, context);
  const figures = await gatherFigures(path, options, context);
  figures.verified.next.inputFlags = context.inputFlags ?? sh``;
  const text = renderPage(figures, new Redaction({ hidesKeys }), Date.now());
  await file.writeText(text);
  const inputs = [figures.verified, ...(figures.other ? [figures.other.verified] : [])];
  return { output, sizeBytes: Buffer.byteLength(text), inputs };
}
