/** Entry point. Commands are loaded on demand to keep start-up fast. */
import { hasDebugFlag } from './argv.ts';
import { describeError, endNow, endWith, EXIT_CODES } from './exit.ts';
import { writeError } from './output.ts';
import { run } from './run.ts';
import { isNamedEtcd, styleOf } from './style.ts';

const [, programPath = '', ...words] = process.argv;
const argv = isNamedEtcd(programPath) ? ['serve', ...words] : words;

for (const event of ['uncaughtException', 'unhandledRejection'] as const) {
  process.on(event, (error: unknown) => {
    writeError(describeError(error, styleOf(undefined), { isVerbose: hasDebugFlag(argv) }));
    endNow(EXIT_CODES.failed);
  });
}

// The binary needs CommonJS, which has no top-level await. The first code applies if the command never finishes.
endWith(EXIT_CODES.failed);
void run({ argv, programPath, environment: process.env }).then(endWith);
