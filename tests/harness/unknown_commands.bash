# SPDX-License-Identifier: Apache-2.0
# Ends a test that calls an unknown command, such as a misspelt assertion, also in a condition, a pipeline or a subshell.
# Use `command -v` to look for an optional program.
if ! declare -F command_not_found_handle >/dev/null; then
	exec {test_stderr}>&2 # the call's own output may be discarded
	trap 'exit 127' RTMAX
	# Bash calls this function in a child process.
	command_not_found_handle() {
		echo "FAILED: ${BASH_SOURCE[1]:-$0}:${BASH_LINENO[0]}: unknown command: $1" >&"$test_stderr"
		kill -s RTMAX $$
		return 127
	}
fi
