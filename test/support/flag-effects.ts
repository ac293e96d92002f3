/** Shows that each flag of a command changes its outcome. An option that is renamed on its way down compiles silently. */
import assert from 'node:assert/strict';
import { copyFileSync, cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { Command } from '../../src/ui/command.ts';
import { runCommand } from './command.ts';
import { fixture, memberDir } from './fixtures.ts';
import { scratch } from './scratch.ts';

/** Prepares one run in its directory. It can return the variables of the run, and the word that replaces `$PLACE`. */
export type SetUp = (directory: string, t: TestContext) => Setting | void | Promise<Setting | void>;

interface Setting {
  environment?: Record<string, string>;
  /** An endpoint or a path. */
  place?: string;
}

/**
 * A command line, the words with the flag, and a pattern that matches the outcome either only with these words or only
 * without them. A flag that needs a server or a special host adds a set-up. A function is a test of its own, for a flag
 * whose effect no outcome shows.
 */
export type FlagEffect =
  | readonly [line: string, added: string, pattern: RegExp, setUp?: SetUp]
  | ((t: TestContext) => unknown);

interface Surroundings {
  /** Adds files to the working directory, which has `backup.db` and the data directory `data` of etcd 3.6. */
  prepare?: (directory: string, t: TestContext) => unknown;
}

type TestCase = [title: string, run: (t: TestContext) => Promise<void>];

/** Returns one test for each flag. It fails if the flag has no effect here. Words are split at spaces. */
export function flagEffectTests(
  command: Command,
  effects: Readonly<Record<string, FlagEffect>>,
  surroundings: Surroundings = {},
): TestCase[] {
  const passed = Object.entries(command.flags).filter(
    ([, flag]) => !flag.isCommandOnly && !flag.isOperand && !flag.isHidden,
  );
  const names = new Set([...passed.map(([name]) => name), ...Object.keys(effects)]);
  return [...names].map((name) => [
    `${command.name} --${name} changes the outcome`,
    async (t) => {
      const effect = effects[name];
      assert.ok(effect, 'the flag has no test');
      if (typeof effect === 'function') return void (await effect(t));
      const [line, added, pattern, setUp] = effect;
      const outcomes: string[] = [];
      // Each run is a test of its own, so that the servers and mocks of its set-up end with it.
      for (const words of [line, `${line} ${added}`])
        await t.test(
          words,
          async (run) => void outcomes.push(await describeOutcome(run, words, surroundings, setUp)),
        );
      const [plain = '', flagged = ''] = outcomes;
      assert.doesNotMatch(flagged, /unknown (?:shorthand )?flag/);
      assert.notEqual(pattern.test(flagged), pattern.test(plain), `without:\n${plain}\nwith:\n${flagged}`);
    },
  ]);
}

/** Runs a line in a new directory. Returns `exit CODE`, the output, and a line `file PATH` for each file afterwards. */
async function describeOutcome(
  t: TestContext,
  line: string,
  { prepare }: Surroundings,
  setUp?: SetUp,
): Promise<string> {
  const directory = scratch(t);
  copyFileSync(fixture('snap/snap-3.6.db'), join(directory, 'backup.db'));
  cpSync(memberDir('3.6'), join(directory, 'data/member'), { recursive: true });
  await prepare?.(directory, t);
  const { environment, place = '' } = (await setUp?.(directory, t)) ?? {};
  const words = line.split(' ').map((word) => word.replace('$PLACE', place));
  const { exitCode, stdout, stderr } = await runCommand(words, { directory, environment });
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((path) => `file ${path}`);
  return [`exit ${exitCode}`, stdout, stderr, ...files.sort()].join('\n');
}

/** Returns the test of `--quiet` for a command whose output is its answer, which the flag must not hide. */
export const keepsAnswer =
  (line: string): FlagEffect =>
  async (t) => {
    const plain = await describeOutcome(t, line, {});
    assert.match(plain, /^exit 0\n./);
    assert.equal(await describeOutcome(t, `${line} --quiet`, {}), plain);
  };
