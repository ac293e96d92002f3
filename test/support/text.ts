/** Reads text output without regard to its line breaks. */

/** A line with an indentation that does not begin a labeled line, a hint or a numbered step. */
const CONTINUATION = /\n(?: {3,}| {2}(?![\w .-]{1,10} {2}|(?:hint|at|caused by|not checked): |\d+\. ))/g;

/** Joins each wrapped sentence, and the command below it, into one line. */
export const unwrapped = (text: string): string => text.replaceAll(CONTINUATION, ' ');
