/** Runs `serve` on a disk that starts failing on SIGUSR2: `node serve-victim.js ILLNESS --flag=value…`. */
import type { CommandCall } from '../../src/ui/command.ts';
import { describeError, classifyError, endWith, toExitCode } from '../../src/ui/exit.ts';
import { serveWith } from '../../src/commands/serve/run-server.ts';
import { createStyle } from '../../src/ui/style.ts';
import { startServer } from '../../src/server/server.ts';
import { ailingDisk, ILLNESSES } from '../support/ailing-disk.ts';

const [name, ...flags] = process.argv.slice(2);
const ailing = ailingDisk();
process.on('SIGUSR2', () => {
  ailing.illness = ILLNESSES[name as keyof typeof ILLNESSES];
});
const style = createStyle(undefined);
const given = new Map(
  flags.map((flag) => {
    const [, key, value] = /^--([^=]+)=(.*)$/.exec(flag)!;
    return [key!, value!] as const;
  }),
);
const call = { operands: [], flags: { timeout: 0 }, given, environment: {}, style } as unknown as CommandCall;
try {
  await serveWith((config, context) => startServer(config, { ...context, disk: ailing.disk }), call);
  endWith(0);
} catch (error) {
  process.stderr.write(describeError(error, style));
  endWith(toExitCode(classifyError(error), style, error));
}
