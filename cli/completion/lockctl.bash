# SPDX-License-Identifier: Apache-2.0
# Completion of lockctl(1) for bash, loaded on demand. The candidates come from 'lockctl complete'.
# Any client of the cluster can choose a lock name, so every candidate is quoted for the place where it is inserted.

# Splits the command line $1 into the array `typed` and removes the quoting, without evaluating anything. Sets `quote`
# to the quote that is still open. Fails if the last word has a substitution or $'...', whose quoting rules differ.
_lockctl_split() {
	local i character word='' in_word='' substitutes=''
	typed=() quote=''
	for ((i = 0; i < ${#1}; i++)); do
		character=${1:i:1}
		case $quote$character in
		[$' \t\n'])
			[[ -z $in_word ]] || typed+=("$word")
			word='' in_word='' substitutes=''
			continue
			;;
		\' | \") quote=$character ;;
		\'\' | \"\") quote='' ;;
		\\) word+=${1:++i:1} ;;
		\"\\) [[ ${1:i+1:1} == [\$\`\"\\] ]] && word+=${1:++i:1} || word+=$character ;;
		[\$\`] | \"[\$\`]) substitutes=yes ;;
		*) word+=$character ;;
		esac
		in_word=yes
	done
	typed+=("$word")
	[[ -z $substitutes ]]
}

# Appends the text $1 to COMPREPLY, quoted for insertion after the open quote $2, which may be empty.
_lockctl_offer() {
	local i character quoted=''
	if [[ -z $2 ]]; then
		[[ -z $1 ]] || printf -v quoted %q "$1"
		COMPREPLY+=("$quoted")
		return
	fi
	for ((i = 0; i < ${#1}; i++)); do
		character=${1:i:1}
		case $2$character in
		\'\') quoted+="'\\''" ;;
		\"[\$\"\\!]) quoted+="\"'$character'\"" ;;
		*) quoted+=$character ;;
		esac
	done
	# Readline takes a quote at either end of the candidate for the opening or the closing quote.
	[[ $quoted != "$2"* ]] || quoted=$2$quoted
	[[ $quoted != *"$2" ]] || quoted+=$2
	COMPREPLY+=("$quoted")
}

_lockctl() {
	# shellcheck disable=SC2034 # _get_comp_words_by_ref assigns prev.
	local cur prev words cword word i quote kept found line=${COMP_LINE:0:COMP_POINT}
	local -a typed
	_get_comp_words_by_ref -n := cur prev words cword

	for ((i = 1; i < cword; i++)); do
		if [[ ${words[i]} == -- ]]; then
			_command_offset $((i + 1))
			return
		fi
	done

	COMPREPLY=()
	_lockctl_split "$line" || return
	found=$(lockctl complete -- "${typed[@]:1}" 2>/dev/null)
	if [[ $? -eq 1 ]]; then
		compopt -o filenames
		mapfile -t COMPREPLY < <(compgen -f -- "$cur")
		return
	fi

	# Readline replaces only $2, the part of the word after an open quote or a separator such as a colon.
	[[ $line == *"$2" ]] || return
	_lockctl_split "${line%"$2"}"
	kept=${typed[-1]}
	# insert-completions (M-*) removes the open quote.
	[[ -z $quote || $COMP_TYPE -ne 42 ]] || return
	while IFS=$'\t' read -r word _; do
		[[ -n $word && $word == "$kept"* ]] || continue
		# The command may be inside backquotes, where no quoting protects these characters.
		[[ $word != *\`* && $word != *\\[![:alnum:]]* ]] || continue
		[[ $word == */ ]] && compopt -o nospace
		_lockctl_offer "${word:${#kept}}" "$quote"
	done <<<"$found"
}

complete -F _lockctl lockctl
