/**
 * Completion stub for fish 3.4 and later.
 * It calls `__complete`; `candidates.ts` describes the output.
 */

export const fishScript = (program: string): string => `# fish completion for ${program}

# Stores the candidates, and fails if fish should complete a file name instead.
function __${program}_ask
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -g __${program}_reply ($words[1] __complete "--current=$current" $words[2..] 2>/dev/null)
    test "$__${program}_reply[1]" != files
end

complete -c ${program} -f -n __${program}_ask -a '$__${program}_reply[2..]'
`;
