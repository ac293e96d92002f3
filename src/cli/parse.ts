/** Parses normalized flags with the parser of yargs. The rest of yargs loads ten times slower, and only help needs it. */
import parser from 'yargs-parser';
import type { CommandLine } from './argv.ts';
import type { Flags, RawFlags } from './flags.ts';

const CONFIGURATION = {
  'boolean-negation': false,
  'camel-case-expansion': false,
  'dot-notation': false,
  'parse-numbers': false,
};

/** Returns the unconverted values of the flags on the command line. */
export function parseFlags(line: CommandLine, flags: Flags): RawFlags {
  const names = Object.keys(flags);
  // A repeated flag becomes an array by itself. The option `array` would drop an empty value.
  const { _: _words, ...values } = parser(line.flags.map(keepQuotes), {
    boolean: names.filter((name) => flags[name]!.kind === 'boolean'),
    string: names.filter((name) => flags[name]!.kind !== 'boolean'),
    configuration: CONFIGURATION,
  });
  return values as RawFlags;
}

/** Protects a quoted value with a second pair of quotes, because yargs strips one pair. */
function keepQuotes(flag: string): string {
  const equals = flag.indexOf('=');
  const value = flag.slice(equals + 1);
  return /^(["']).*\1$/s.test(value) ? `${flag.slice(0, equals)}="${value}"` : flag;
}
