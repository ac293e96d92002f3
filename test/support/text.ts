/** Reads text output without regard to its line breaks. */
import { paintVerdicts, type ReportText } from '../../src/ui/print/verdict-colours.ts';

/** A line with an indentation that does not begin a labeled line, a hint or a numbered step. */
const CONTINUATION = /\n(?: {3,}| {2}(?![\w .-]{1,10} {2}|(?:hint|at|caused by|not checked): |\d+\. ))/g;

/** Joins each wrapped sentence, and the command below it, into one line. */
export const unwrapped = (text: string): string => text.replaceAll(CONTINUATION, ' ');

const PRINTS_SENTENCES =
  /^(?:(?:snapshot|bundle|wal) )?(?:verify|restore|save)|^(?:recover|upgrade|compare|drill|edit|migrate)/;

/** Returns the standard output of a command, unwrapped if it consists of sentences. */
export const unwrappedOutput = (argv: readonly string[], stdout: string): string =>
  PRINTS_SENTENCES.test(argv.join(' ')) ? unwrapped(stdout) : stdout;

/** Returns a report without colours. */
export const plainText = (report: ReportText): string => paintVerdicts(report, (_, text) => text);
