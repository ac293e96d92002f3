/** The `completion` command. */
import { UsageError } from '../../errors.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { bashScript } from '../../ui/shells/bash.ts';
import { fishScript } from '../../ui/shells/fish.ts';
import { powershellScript } from '../../ui/shells/powershell.ts';
import { zshScript } from '../../ui/shells/zsh.ts';
import { writeOut } from '../../ui/output.ts';

const SHELLS = new Map([
  ['bash', bashScript],
  ['zsh', zshScript],
  ['fish', fishScript],
  ['powershell', powershellScript],
]);

export const completion = defineCommand({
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
  flags: {},
  examples: [
    ['completion bash > /etc/bash_completion.d/etcdkit', 'install completion for bash'],
    ['completion zsh > "${fpath[1]}/_etcdkit"', 'install completion for zsh (requires compinit)'],
    ['completion fish > ~/.config/fish/completions/etcdkit.fish', 'install completion for fish'],
    [
      'completion powershell | Out-String | Invoke-Expression',
      'enable completion in this PowerShell session',
    ],
  ],
  run,
});

async function run({ operands, style, flags }: CommandCall): Promise<void> {
  const script = completionScript(operands[0]!, style.program);
  writeOut(flags.json ? `${JSON.stringify({ shell: operands[0], script })}\n` : script);
}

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
