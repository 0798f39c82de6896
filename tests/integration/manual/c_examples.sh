#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# c_examples.sh BUILD SOURCE: compiles the examples in the man pages against the installed library and runs them.
# Checks that every C example that holds a lock stops when the lock is revoked.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
cluster_begin "$1" 1
node_start 1
lockctl=$bin/cli/lockctl source=$(realpath "$2")
cluster_wait_leader >/dev/null || fail "no leader"
cd "$folder" || exit 1

expect_exit 0 cmake --install "$bin" --prefix "$folder/prefix"
lib=$(dirname "$(find "$folder/prefix" -name liblockd.so)")
sanitize=$(grep -oP '^LOCKD_SANITIZE:STRING=\K.+' "$bin/CMakeCache.txt")
read -ra flags < <(PKG_CONFIG_PATH=$lib/pkgconfig pkg-config --cflags --libs lockd)
# example PAGE HEADING: prints the first code block after HEADING, as the reader of the page sees it.
example() {
	awk -v heading="$2" '$0 == heading {on = 1} on && /^```$/ {if (code++) exit; next} code' \
		"$source/docs/man/$1.3.scd" | sed 's/\\\\/\\/g'
}
# compile NAME: compiles the standard input.
compile() {
	cat >"$1.c"
	expect_exit 0 cc -Wall -Wextra -Werror ${sanitize:+"-fsanitize=$sanitize"} "$1.c" -o "$1" "${flags[@]}" -Wl,-rpath,"$lib"
}
fences=$(awk '/^# / {section = $0} /^[ \t]*```/ && section != "# SYNOPSIS"' "$source"/docs/man/*.3.scd | wc -l)
# packaging/archive_debian.sh and minimal_client_build.sh run the three blocks under LINKING in lockd(3).
[ "$fences" -eq 16 ] || fail "the man pages of the library have an example that this test does not run"

compile fence <<end
#include <lockd/fence.h>
#include <stdlib.h>
static void refuse(void) { exit(3); }
int main(int argc, char **argv) {
	uint64_t token = strtoull(argv[argc - 1], NULL, 10);
	$(example lockd '# FENCING TOKENS' | sed '1a (void)lockd_fence_admit(\&fence, 8); /* an earlier operation */')
}
end
expect_exit 0 ./fence 8
expect_exit 3 ./fence 7

# integration.event_loop_example runs this excerpt, as a part of examples/loop.c.
excerpt=$(example lockd_dispatch '# EXAMPLES')
[[ -n $excerpt && $(<"$source/examples/loop.c") == *"$excerpt"* ]] ||
	fail "lockd_dispatch(3) differs from examples/loop.c"

compile run < <(example lockd '## Run a function under a lock')
compile lead < <(example lockd '## Lead whenever elected')
expect_exit 0 ./run
expect_text out '^token [0-9]+$'
expect_text out '^step 3$'
expect_exit 0 "$lockctl" lock jobs/nightly --wait 0s -- true

has_terms() { [ "$(grep '^leading' "$1" | sort -u | wc -l)" -eq "$2" ]; }
has_waiter() { "$lockctl" show "$1" --json | jq -e '.waiting == 1'; }
stop() {
	kill "$1"
	wait "$1" || fail "a candidate exits with status $? after SIGTERM"
}

./lead 2>first &
first=$!
eventually has_terms first 1 || fail "the example of lockd(3) does not lead"
expect_exit 0 "$lockctl" revoke --now service/api
eventually has_terms first 2 || fail "the example of lockd(3) does not campaign again"
stop $first
expect_exit 0 "$lockctl" lock service/api --wait 0s -- true

"$bin/examples/election" service one >first &
first=$!
eventually has_terms first 1 || fail "the first candidate does not lead"
"$bin/examples/election" service two >second &
second=$!
eventually has_waiter service || fail "the second candidate does not wait"
expect_exit 0 "$lockctl" revoke --now service
eventually grep -q '^not leading' first || fail "the revoked leader still leads"
eventually has_terms second 1 || fail "the second candidate does not take over"
eventually has_waiter service || fail "the revoked leader does not campaign again"
expect_exit 0 "$lockctl" recall service
eventually has_terms first 2 || fail "the recalled leader does not hand over"
stop $second
stop $first
expect_exit 0 "$lockctl" lock service --wait 0s -- true

"$bin/examples/successor" upgraded address handover >first &
first=$!
eventually has_terms first 1 || fail "successor does not lead"
expect_exit 0 "$lockctl" revoke --now upgraded
eventually has_ended $first || fail "successor continues without its lock"
expect_text first '^not leading'

compile timed <<end
$(example lockd_run '# EXAMPLES')
#include <stdio.h>
void record(const char *label, const char *outcome, double wait_s, double hold_s) {
	printf("%s %s %d %d\n", label, outcome, wait_s > 0, hold_s > 0);
}
static int work(void *waits, struct lockd_hold *hold) {
	fputs("working\n", stderr);
	return waits && lockd_hold_wait(hold, LOCKD_FOREVER) ? -1 : 0;
}
int main(int argc, char **argv) {
	struct lockd_client *client;
	if (lockd_open(NULL, &client))
		return 1;
	run_timed(client, "timed", "job", 100, work, argc > 1 ? argv : NULL);
	lockd_close(client);
}
end
expect_text <(./timed) '^job released 1 1$'
./timed waits >holder 2>&1 &
eventually grep -q working holder || fail "the wrapper does not get its lock"
expect_text <(./timed) '^job taken 1 0$'
expect_exit 0 "$lockctl" revoke --now timed
eventually grep -qx 'job lost 1 1' holder || fail "the wrapper records no loss"
node_kill 1
expect_text <(./timed) '^job unavailable 1 0$'
echo ok
