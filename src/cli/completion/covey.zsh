#compdef covey
# zsh completion for covey
_covey() {
  local line value
  local -a candidates prefixes
  for line in "${(@f)$(covey complete -- "${(@)words[2,CURRENT]}" </dev/null 2>/dev/null)}"; do
    case $line in
      :files) _files ;;
      :folders) _files -/ ;;
      *:$'\t'*) prefixes+=("${line%%$'\t'*}") ;;
      ?*)
        value=${line%%$'\t'*}
        candidates+=("${${:-${value//:/\\:}:${line#*$'\t'}}%:}") ;;
    esac
  done
  (( ${#prefixes} )) && compadd -S '' -a prefixes
  (( ${#candidates} )) && _describe covey candidates
}
# When loaded from fpath, this file is the function's body. With eval or source, register it.
if [[ ${funcstack[1]} == _covey ]]; then
  _covey "$@"
else
  compdef _covey covey
fi
