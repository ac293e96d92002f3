/**
 * Completion stub for zsh. It can be sourced, or installed as `_<program>` for compinit.
 * It calls `__complete`; `candidates.ts` describes the output.
 */

export const zshScript = (program: string): string => `#compdef ${program}

_${program}() {
    local -a reply completions
    reply=("\${(@f)$("\${\${(Q)words[1]}/#\\~/$HOME}" __complete "--current=\${(Q)words[CURRENT]}" \\
        "\${(@Q)words[2,CURRENT-1]}" 2>/dev/null)}")
    completions=("\${(@)reply[2,-1]}")
    case $reply[1] in
        (files) compset -P '--*='; _files ;;
        (keys) compadd -S '' -- \${(M)completions:#*/}; compadd -- \${completions:#*/} ;;
        (words) completions=(\${completions/$'\\t'/:}); _describe word completions ;;
    esac
}

if [[ "$funcstack[1]" == _${program} ]]; then
    _${program} "$@"
else
    compdef _${program} ${program}
fi
`;
