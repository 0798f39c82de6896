#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# election_supervision.sh BUILD SOURCE LANGUAGE...: neither the command of an election example nor its descendants
# outlive the example or its term.
examples=$(realpath "$2")/examples
. "$(dirname "$0")/election_examples.bash"
languages=("${@:3}")
require "${languages[@]}"
build_programs "$1" "${languages[@]}"
election_begin "$1" 1
trap candidates_end EXIT

# The command and a grandchild ignore all signals that they can, and end with the temporary directory at the latest.
# shellcheck disable=SC2016 # The leader's shell expands the variables.
work='trap "" HUP INT QUIT TERM
	(while [ -e users ]; do sleep 0.2; done) &
	echo $$ $! >>"$LOCKD_LOCK.pids"
	while [ -e users ] && [ ! -e "$LOCKD_LOCK.finish" ]; do sleep 0.1; done'
has_ended() { ! grep -qs '^State:.[^Z]' "/proc/$1/status"; }

for language in "${languages[@]}"; do
	for ending in HUP QUIT TERM KILL TSTP finish recall; do
		name=$language-$ending
		[ "$name" != java-QUIT ] || continue # the JVM prints its threads and continues
		candidate_start "$language" "$name" "$name" "$work"
		eventually test -s "$name.pids" || fail "$name does not lead: $(cat "$name.log")"
		read -r command grandchild <"$name.pids"
		pid=${candidate_pid[$name]}
		await_leader "$name" "$name"
		case $ending in
		finish) touch "$name.finish" ;;
		recall) expect_exit 0 "$lockctl" recall "$name" ;;
		TSTP) kill -TSTP "$pid" && sleep 0.2 && kill -TERM "$pid" ;; # a stopped example would not react
		*) kill "-$ending" "$pid" ;;
		esac
		eventually has_ended "$command" || fail "the command of the $language example survives $ending"
		eventually has_ended "$grandchild" || fail "a grandchild of the $language example survives $ending"
		[ $ending != recall ] || kill "$pid"
		wait "$pid" 2>/dev/null || [ $ending = KILL ] || fail "$name exits with status $?: $(cat "$name.log")"
		[ $ending = KILL ] || ! is_leader "$name" "$name" 2>/dev/null || fail "$name does not release its lease"
		unset "candidate_pid[$name]"
	done
done
echo ok
