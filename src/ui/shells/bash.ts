/**
 * Completion stub for bash 4 and later.
 * It calls `__complete`; `candidates.ts` describes the output.
 */

export const bashScript = (program: string): string => `# bash completion for ${program}

_${program}() {
    local line="\${COMP_LINE:0:COMP_POINT}" words reply
    # COMP_WORDS is also split at = and :, so split the line instead.
    read -a words <<< "$line"
    [[ $line == *[^\\\\][[:space:]] ]] && words+=("")
    local current="\${words[\${#words[@]}-1]}"
    mapfile -t reply < <("\${words[0]/#\\~/$HOME}" __complete "--current=$current" \\
        "\${words[@]:1:\${#words[@]}-2}" 2>/dev/null)
    if [[ \${reply[0]} == files ]]; then
        mapfile -t COMPREPLY < <(compgen -f -- "\${current##*=}")
    else
        # bash replaces only the text after the last = or :.
        COMPREPLY=("\${reply[@]:1}")
        COMPREPLY=("\${COMPREPLY[@]%%$'\\t'*}")
        COMPREPLY=("\${COMPREPLY[@]#"\${current%"\${current##*[:=]}"}"}")
    fi
    [[ \${reply[0]} != words ]] && compopt -o filenames 2>/dev/null
    [[ \${COMPREPLY[0]} == */ ]] && compopt -o nospace 2>/dev/null
    return 0
}

complete -F _${program} ${program}
`;
