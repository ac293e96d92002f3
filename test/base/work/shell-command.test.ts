/** Shell commands that consume or produce a bundle, and their failures. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { CommandInput } from '../../../src/base/work/shell-command.ts';
import { needs, needsLinux } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';
import { until } from '../../support/wait.ts';

const CHUNK = Buffer.alloc(256 << 10, 'x');

test('writes every byte to a command and waits for it', needs('cat', 'sleep', 'mv'), async (t) => {
  const path = join(scratch(t), 'out');
  const input = new CommandInput(`cat > '${path}.part'; sleep 0.05; mv '${path}.part' '${path}'`);
  for (let i = 0; i < 8; i++) await input.write(CHUNK);
  await input.finish();
  assert.equal(readFileSync(path).length, 8 * CHUNK.length);
  await input.discard();
});

test('throws if a command fails, exits early or does not exist', needs('cat', 'head'), async () => {
  const cases: [command: string, problem: RegExp][] = [
    ['cat > /dev/null; exit 3', /"cat .*" failed: it ended with exit status 3/],
    ['head -c 10 > /dev/null', /failed: it ended before it had read everything/],
    ['no-such-program 2> /dev/null', /exit status 127/],
  ];
  for (const [command, message] of cases) {
    const input = new CommandInput(command);
    const sending = async (): Promise<void> => {
      for (let i = 0; i < 40; i++) await input.write(CHUNK);
      await input.finish();
    };
    await assert.rejects(sending(), { code: 'bundle.command', message });
  }
});

test('throws if a command leaves any input unread', needs('sleep'), async () => {
  const input = new CommandInput('sleep 0.05');
  // The command may exit before or after the write.
  const sending = input.write(CHUNK.subarray(0, 1000)).then(() => input.finish());
  await assert.rejects(sending, { message: /ended before it had read everything/ });
});

test(
  'terminates all descendants of a discarded command before its input ends',
  needsLinux('cat', 'mv'),
  async (t) => {
    const folder = scratch(t);
    const commands = [
      (path: string) => `cat > '${path}.part' && mv '${path}.part' '${path}'`,
      (path: string) => `cat | (cat > '${path}.part'; mv '${path}.part' '${path}')`,
    ];
    for (const [i, commandFor] of commands.entries()) {
      const path = join(folder, `out-${i}`);
      const command = commandFor(path);
      const controller = new AbortController();
      const input = new CommandInput(command, { signal: controller.signal });
      await input.write(CHUNK);
      await until(() => existsSync(`${path}.part`));
      controller.abort();
      await assert.rejects(input.finish(), { code: 'interrupted' });
      await input.discard();
      assert.ok(!existsSync(path), command);
    }
  },
);

test('throws if a stopped command exits with 0', needs('sleep'), async (t) => {
  const path = join(scratch(t), 'begun');
  const controller = new AbortController();
  const command = `trap 'exit 0' TERM; : > '${path}'; sleep 999 & wait`;
  const input = new CommandInput(command, { signal: controller.signal });
  await until(() => existsSync(path));
  controller.abort();
  await assert.rejects(input.finish(), { code: 'interrupted' });
});
