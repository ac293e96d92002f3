/** Checks that the text and the JSON of a call suggest the same commands. */
import assert from 'node:assert/strict';
import { runCommand } from './command.ts';

type Ran = Awaited<ReturnType<typeof runCommand>>;

/** The calls that have no JSON, or that have chosen a format. */
const OTHER_FORMAT = /^(?:ctl?|serve|--compat|--json|--write-out|--output|-w)(?:=|$)|^-[wo](?:json|yaml)/;

/** Repeats a call with `--json`, if it has printed a hint and has changed nothing. */
export async function assertSameHints(
  argv: string[],
  options: Parameters<typeof runCommand>[1] & { programPath: string; environment: Record<string, string> },
  { raw }: Ran,
): Promise<void> {
  const text = Buffer.concat([raw.stdout, raw.stderr]).toString();
  const isNative = options.programPath.endsWith('etcdkit') && !options.environment['ETCDKIT_COMPAT'];
  const isHarmless = /^Error: /m.test(text) || argv.includes('verify') || argv[0] === 'upgrade';
  const hintAt = text.search(/^ +hint: /m);
  if (hintAt < 0 || !isNative || !isHarmless || argv.some((word) => OTHER_FORMAT.test(word))) return;
  const { stdout } = (await runCommand(['--json', ...argv], options)).raw;
  // A line with a syntax error, and an output on stdout, leave no JSON.
  if (!stdout.toString().startsWith('{')) return;
  const hints: string[] = [];
  for (const line of stdout.toString().trim().split('\n'))
    JSON.parse(
      line,
      (key, value: unknown) => (key === 'hint' && typeof value === 'string' && hints.push(value), value),
    );
  const inJson = Array.from(
    hints.join('\n').matchAll(/(?:^|: |^  )(etcdkit .*)$/gm),
    ([, command]) => command!,
  );
  const blocks = text.match(/^( +)hint: .*(?:\n\1 .*)*/gm)!.join('\n');
  const inText = Array.from(blocks.matchAll(/:\n((?: +etcdkit .*\n?)+)/g), ([, lines]) =>
    lines!.trim().split(/\n +/),
  );
  assert.deepEqual(new Set(inJson), new Set(inText.flat()), argv.join(' '));
}
