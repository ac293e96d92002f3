/** Shows that each flag of a command changes its outcome. An option that is renamed on its way down compiles silently. */
import assert from 'node:assert/strict';
import { copyFileSync, cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { Command } from '../../src/ui/command.ts';
import { optionName } from '../../src/ui/options.ts';
import { runCommand } from './command.ts';
import { fixture, memberDir } from './fixtures.ts';
import { projectRoot } from './project.ts';
import { scratch } from './scratch.ts';

/**
 * A command line, the words with the flag, and a pattern that matches the outcome either only with these words or only
 * without them. A flag that needs a server or a special host has the path of its test instead, from `test`.
 */
type FlagEffect = readonly [line: string, added: string, pattern: RegExp] | string;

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
      if (typeof effect === 'string') {
        const source = readFileSync(join(projectRoot(), 'test', effect), 'utf8');
        return assert.match(source, new RegExp(`--${name}\\b|\\b${optionName(name)}\\b`));
      }
      const [line, added, pattern] = effect;
      const plain = await describeOutcome(t, line, surroundings);
      const flagged = await describeOutcome(t, `${line} ${added}`, surroundings);
      assert.doesNotMatch(flagged, /unknown (?:shorthand )?flag/);
      assert.notEqual(pattern.test(flagged), pattern.test(plain), `without:\n${plain}\nwith:\n${flagged}`);
    },
  ]);
}

/** Runs a line in a new directory. Returns `exit CODE`, the output, and a line `file PATH` for each file afterwards. */
async function describeOutcome(t: TestContext, line: string, { prepare }: Surroundings): Promise<string> {
  const directory = scratch(t);
  copyFileSync(fixture('snap/snap-3.6.db'), join(directory, 'backup.db'));
  cpSync(memberDir('3.6'), join(directory, 'data/member'), { recursive: true });
  await prepare?.(directory, t);
  const { exitCode, stdout, stderr } = await runCommand(line.split(' '), { directory });
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((path) => `file ${path}`);
  return [`exit ${exitCode}`, stdout, stderr, ...files.sort()].join('\n');
}
