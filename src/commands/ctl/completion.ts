/** The `completion` command of `ctl`. */
import { completion, completionScript } from '../completion/command.ts';
import { writeOut } from '../../ui/output.ts';
import { defineCommand } from '../../ui/command.ts';
import type { CtlCommand } from './command.ts';

export const COMPLETION_COMMAND: CtlCommand = defineCommand({
  name: 'completion',
  summary: completion.summary,
  operands: completion.operands,
  flags: {},
  examples: [['completion bash', 'print the script for bash']],
  run: async ({ operands, program }) =>
    writeOut(completionScript(operands.join(' '), program.split(' ')[0]!)),
});
