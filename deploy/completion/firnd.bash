# shellcheck shell=bash
# Bash completion for firnd: flags from its help text, and file names otherwise.
_firnd() {
  [[ $2 == -* ]] || return 0
  local flags
  flags=$("$1" --help 2>/dev/null | sed -nE 's/^ {1,10}(-[a-zA-Z], *)?(--[a-z0-9-]+).*/\2/p')
  mapfile -t COMPREPLY < <(compgen -W "$flags" -- "$2")
}
complete -o default -F _firnd firnd
