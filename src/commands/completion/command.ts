/** The `completion` command. */
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { COMPLETION_SYNOPSIS, completionScript } from '../../ui/shells/scripts.ts';
import { writeOut } from '../../ui/output.ts';
import { WORK_FLAG_NAMES } from '../../ui/shared-flags.ts';

export const completion = defineCommand({
  ...COMPLETION_SYNOPSIS,
  flags: {},
  formats: ['simple', 'json'],
  unusedFlags: WORK_FLAG_NAMES,
  isInEtcdutl: true,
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
  writeOut(flags['write-out'] === 'json' ? `${JSON.stringify({ shell: operands[0], script })}\n` : script);
}
