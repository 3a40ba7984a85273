# bash completion for covey
_covey() {
  local words cur line typed
  COMPREPLY=()
  # COMP_WORDS is not used, because bash splits words at ":" and "=".
  read -ra words <<<"${COMP_LINE:0:COMP_POINT}"
  [[ ${COMP_LINE:0:COMP_POINT} == *[[:space:]] ]] && words+=('')
  cur=${words[-1]}
  # bash replaces only the text after the last ":" or "=".
  typed=${cur##*[:=]}
  while IFS= read -r line; do
    case $line in
      :files)
        mapfile -t COMPREPLY < <(compgen -f -- "$cur")
        # This option would also escape the ":" after an app's name.
        [[ ${#COMPREPLY[@]} == 0 ]] || compopt -o filenames 2>/dev/null ;;
      :folders) compopt -o filenames 2>/dev/null; mapfile -t COMPREPLY < <(compgen -d -- "$cur") ;;
      *) line=${line%%$'\t'*}; COMPREPLY+=("${line#"${cur%"$typed"}"}") ;;
    esac
  done < <(covey complete -- "${words[@]:1}" </dev/null 2>/dev/null)
  [[ ${#COMPREPLY[@]} != 1 || ${COMPREPLY[0]} != *: ]] || compopt -o nospace 2>/dev/null || true
}
complete -F _covey covey
