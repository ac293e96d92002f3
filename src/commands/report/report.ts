/** `report`: writes the results of `verify`, `du` and `diff`, and a map of the pages, as one HTML file. */
import { sh } from '../../base/text/shell.ts';
import { render } from '../../base/text/render.ts';
import { INPUT_VERDICTS, type InputVerdict } from '../../check/outcome.ts';
import type { VerifyReport } from '../../check/report.ts';
import { describeVerifyVerdict, listVerifyWarnings } from '../../check/verdict-text.ts';
import type { Context } from '../../context.ts';
import { UsageError } from '../../errors.ts';
import { assertReadableScheme } from '../../input/location.ts';
import { OutputFile } from '../../output/file.ts';
import type { RunOptions, Warned } from '../../ui/options.ts';
import { type FigureOptions, gatherFigures } from './figures.ts';
import { renderPage } from './page.ts';
import { Redaction } from './redaction.ts';

/** The options of `report`. */
export interface ReportOptions extends RunOptions, FigureOptions {
  /** Path of the HTML file, which must not exist. */
  output: string;
  /** Replaces the names of keys, prefixes, namespaces, custom resources and members with numbers. */
  hideKeys?: boolean | undefined;
  /** Names all keys, users and roles. By default only Kubernetes objects, and the prefixes that many keys share, are named. */
  showKeys?: boolean | undefined;
}

/** The result of `report`. */
export interface ReportResult extends Warned {
  /** Path of the HTML file. */
  output: string;
  /** Size of the HTML. */
  sizeBytes: number;
  /** The one or two inputs. */
  inputs: ReportedInput[];
}

/** An input of a report. */
export interface ReportedInput {
  /** The input, as it was given. */
  path: string;
  /** The verdict of `verify`. */
  verdict: InputVerdict;
  /** The verdict as it is printed, with its qualifiers. */
  verdictText: string;
  /** Number of findings that are more than a note. */
  damageCount: number;
}

/** Writes the report, which also shows damage. Throws if an input is missing or cannot be accessed. */
export async function report(
  inputs: string | readonly string[],
  options: ReportOptions,
  context: Context,
): Promise<ReportResult> {
  const { output, walDir, hideKeys, showKeys, registryPrefix } = options;
  const paths = [inputs].flat();
  if (paths.length > 2) throw new UsageError('usage.arguments', 'report takes one or two inputs');
  if (hideKeys && showKeys) throw new UsageError('usage', '--show-keys cannot be combined with --hide-keys');
  // The page of an unreadable input would repeat its URL, which can hold a secret.
  paths.forEach(assertReadableScheme);
  const file = new OutputFile(output, { inputs: paths.concat(walDir ?? []) }, context);
  const figures = render(await gatherFigures(paths[0]!, { ...options, other: paths[1] }, context), context);
  figures.verified.next.inputFlags = context.inputFlags ?? sh``;
  const shown = showKeys ? 'all' : hideKeys ? 'none' : 'common';
  const text = renderPage(figures, new Redaction(figures, { shown, registryPrefix }), Date.now());
  await file.writeText(text);
  const verified = [figures.verified, ...(figures.other ? [figures.other.verified] : [])];
  const warnings = verified.flatMap((input) =>
    listVerifyWarnings(input).map((warning) => `${input.path}: ${warning}`),
  );
  return { output, sizeBytes: Buffer.byteLength(text), inputs: verified.map(toInput), warnings };
}

function toInput(verified: VerifyReport): ReportedInput {
  const { path, verdict, damageCount } = verified;
  return {
    path,
    verdict: INPUT_VERDICTS[verdict],
    verdictText: describeVerifyVerdict(verified),
    damageCount,
  };
}
