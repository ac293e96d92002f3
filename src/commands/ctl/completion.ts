/** The `completion` command of `ctl`. */
import { COMPLETION_SYNOPSIS, completionScript } from '../../ui/shells/scripts.ts';
import { writeOut } from '../../ui/output.ts';
import { defineCommand } from '../../ui/command.ts';
import type { CtlCommand } from './command.ts';
import { CLIENT_FLAG_NAMES } from './global-flags.ts';

export const COMPLETION_COMMAND: CtlCommand = defineCommand({
  ...COMPLETION_SYNOPSIS,
  flags: {},
  formats: ['simple'],
  unusedFlags: CLIENT_FLAG_NAMES,
  examples: [['completion bash', 'print the script for bash']],
  run: async ({ operands, program }) =>
    writeOut(completionScript(operands.join(' '), program.split(' ')[0]!)),
});
