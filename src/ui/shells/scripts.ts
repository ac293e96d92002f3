/** The completion scripts of the program and of `ctl`. */
import { UsageError } from '../../errors.ts';
import type { Command } from '../command.ts';
import { bashScript } from './bash.ts';
import { fishScript } from './fish.ts';
import { powershellScript } from './powershell.ts';
import { zshScript } from './zsh.ts';

const SHELLS = new Map([
  ['bash', bashScript],
  ['zsh', zshScript],
  ['fish', fishScript],
  ['powershell', powershellScript],
]);

/** The part of the definition that both `completion` commands have. */
export const COMPLETION_SYNOPSIS: Pick<Command, 'name' | 'summary' | 'operands'> = {
  name: 'completion',
  summary: 'Print a shell completion script',
  operands: {
    usage: '<shell>',
    min: 1,
    max: 1,
    isNotInput: true,
    words: [...SHELLS.keys()],
    upstream: 'cobra',
  },
};

/** Returns the script that completes `program`. Throws `usage` for an unknown shell. */
export function completionScript(shell: string, program: string): string {
  const script = SHELLS.get(shell);
  if (!script) {
    const known = [...SHELLS.keys()].join(', ');
    throw new UsageError('usage', `completion supports ${known}, not ${JSON.stringify(shell)}`, {
      upstream: `invalid argument ${JSON.stringify(shell)} for "${program} completion"`,
    });
  }
  return script(program);
}
