/**
 * Completion stub for PowerShell 5 and later, which completes file names when there are no candidates.
 * It calls `__complete`; `candidates.ts` describes the output.
 */

export const powershellScript = (program: string): string => `# PowerShell completion for ${program}

Register-ArgumentCompleter -Native -CommandName '${program}' -ScriptBlock {
    param($wordToComplete, $commandAst, $cursorPosition)

    $program = $commandAst.CommandElements[0].Extent.Text
    $words = @($commandAst.CommandElements | Select-Object -Skip 1 |
        Where-Object { $_.Extent.EndOffset -lt $cursorPosition } |
        ForEach-Object { $_.Extent.Text.Trim("'", '"') })
    & $program __complete "--current=$wordToComplete" @words 2>$null | Select-Object -Skip 1 | ForEach-Object {
        $parts = $_.Split([char]9)
        [System.Management.Automation.CompletionResult]::new($parts[0], $parts[0], 'ParameterValue', $parts[-1])
    }
}
`;
