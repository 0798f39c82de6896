#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Shows that each rule can fail: plants one offence at a time in a small tree and expects the rule to name it.
set -u
. "$(dirname "$0")/../harness/unknown_commands.bash"
lint=${1:?usage: planted.sh LINT_FOLDER CC CXX} cc=$2 cxx=$3
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
failed=0 planted=0

fresh() {
	rm -rf "$tree"
	mkdir -p "$tree"/{api/include/lockd,raft/src,tls,lockd/{state,node,store,io,peers,offline,server},client-lib/include/lockd,cli,tests/unit/raft,build/api}
	printf '/* SPDX-License-Identifier: Apache-2.0 */\n#include <string.h>\n' | tee "$tree"/{api,raft/src,tls,lockd/{state,node,store,io,peers,offline,server},cli,tests/unit/raft}/a.c >/dev/null
	mkdir -p "$tree"/{docs,common/discovery,examples,gateways/{base,http,redis},client-lib/src,sdk/python/lockd}
	printf '#!/bin/bash\nset -e\n' >"$tree/tests/a"
	touch "$tree/gateways/http/a.js"
	mkdir -p "$tree"/{docs/internals,tests/models/leases,tests/mutants}
	printf '**a.pml** |||\nWait | `WAIT` | `wait_first()` | no-wait\n' >"$tree/docs/internals/LEASES.md"
	printf 'mtype:rule = { WAIT /* first */ }\n' >"$tree/tests/models/leases/a.pml"
	printf 'sample\nall WITHOUT=WAIT\n' >"$tree/tests/models/leases/a.cases"
	printf 'static void test_a(void);\n' | cat "$tree/api/a.c" - >"$tree/tests/unit/raft/test_a.c"
	printf '# expect: test_a\n# unit: a\n+++ b/sdk/python/lockd/a.py\n' >"$tree/tests/mutants/no-wait.patch"
	printf 'def wait_first() -> None:\n    pass\n' >"$tree/sdk/python/lockd/a.py"
	printf 'See `a.c` in api/a.c.\n**P1** One holder.\n' >"$tree/docs/A.md"
	printf '/* SPDX-License-Identifier: Apache-2.0 */\n#ifndef A_H\n#define A_H\n#endif\n' | tee "$tree"/{api,raft/src,lockd/node}/a.h >"$tree/client-lib/include/lockd/a.h"
}
# expect RULE FILE LINE [ARGUMENTS…]: the rule passes without the line and fails with it
expect() {
	local rule=$1 file=$2 line=$3
	shift 3
	fresh
	"$lint/$rule" "$tree" "$@" >"$tree/build/out" 2>&1 || { echo "$rule fails on the clean tree:"; cat "$tree/build/out"; failed=1; }
	mkdir -p "$(dirname "$tree/$file")"
	printf '%s\n' "$line" >>"$tree/$file"
	planted=$((planted + 1))
	if "$lint/$rule" "$tree" "$@" >"$tree/build/out" 2>&1; then
		echo "$rule accepts in $file: $line"
		failed=1
	fi
}
expect includes.sh raft/src/a.c '#include <stdio.h>'
expect includes.sh raft/src/a.c '#include "api/frame.h"'
expect includes.sh tls/a.c '#include "common/log/log.h"'
expect includes.sh lockd/state/a.c '#include <raft/raft.h>'
expect includes.sh lockd/node/a.c '#include <nng/nng.h>'
expect includes.sh lockd/node/a.c '#include "lockd/store/store.h"'
expect includes.sh lockd/store/a.c '#include "common/log/log.h"'
expect includes.sh lockd/io/a.c '#include "lockd/peers/peers.h"'
expect includes.sh lockd/peers/a.c '#include "lockd/server/loop.h"'
expect includes.sh lockd/offline/a.c '#include "lockd/server/loop.h"'
expect includes.sh lockd/server/a.c '#include "lockd/offline/recovery.h"'
expect includes.sh api/a.c '#include "lockd/state/state.h"'
expect includes.sh cli/a.c '#include "api/client.pb-c.h"'
expect includes.sh lockd/node/base/a.c '#include "lockd/node/write/seat.h"'
expect includes.sh lockd/node/base/a.c '#include "../write/seat.h"'
expect includes.sh lockd/node/serve/a.h '#include "lockd/node/replica.h"'
expect includes.sh lockd/node/unlisted/a.c '#include "lockd/node/base/turn.h"'
expect includes.sh client-lib/src/rpc/a.c '#include "client-lib/src/session/session.h"'
expect includes.sh client-lib/src/rpc/a.h '#include "client-lib/src/client.h"'
expect includes.sh common/a.c '#include "cli/base/report.h"'
expect includes.sh gateways/base/a.c '#include "cli/base/report.h"'
expect includes.sh gateways/base/a.c '#include "lockd/io/metrics.h"'
expect includes.sh cli/base/a.c '#include "cli/output/table.h"'
expect includes.sh cli/cert/a.c '#include "cli/setup/host_list.h"'
expect includes.sh cli/top/a.c '#include "cli/run/hold.h"'
expect includes.sh cli/verbs/a.c '#include "cli/top/poller.h"'
expect includes.sh gateways/http/protocol/a.h '#include "gateways/http/route.h"'
expect includes.sh gateways/http/a.c '#include "cli/args/verb.h"'
expect scripts.sh tests/a $'! true\necho passed' shellcheck
expect scripts.sh tests/a.py 'import os' flake8
expect scripts.sh sdk/python/lockd/a.py 'count: int = "one"' mypy
expect scripts.sh gateways/http/a.js 'missing?.();' eslint
expect scripts.sh gateways/http/a.js 'process.exit();' eslint
expect scripts.sh sdk/node/a.js 'process.exit(process.pid == 1);' eslint
expect leftovers.sh raft/src/a.c '/* TODO: finish */'
expect leftovers.sh raft/src/a.c '// assert(x);'
expect leftovers.sh lockd/node/a.c 'void f(int x) { assert(x++); }'
expect leftovers.sh lockd/node/a.c '#if 0'
expect leftovers.sh cli/a.c 'int g(const char *s) { return atoi(s); }'
expect leftovers.sh cli/a.c 'bool is_full(const char *reason) { return strstr(reason, "full"); }'
expect leftovers.sh lockd/state/a.c 'void h(void) { clock_gettime(0, 0); }'
expect leftovers.sh tests/unit/raft/a.c 'void i(void) { usleep(5); }'
expect headers.sh api/a.h 'struct b { uint32_t c; };' "$tree/build" "$cc" "$cxx"
expect headers.sh client-lib/include/lockd/a.h 'static inline int class(void) { return 0; }' "$tree/build" "$cc" "$cxx"
expect documents.sh docs/A.md 'It begins in `frobnicate()`.'
expect documents.sh docs/A.md 'It stands in lockd/node/frobnicate.c.'
expect documents.sh docs/A.md '[here](nowhere.md)'
expect documents.sh docs/A.md 'This breaks P99.'
expect documents.sh docs/A.md 'curl -H "Authorization: Bearer $token" URL'
expect documents.sh docs/A.md '**P1** Said again.'
expect documents.sh docs/A.md '`raft/a.c`: `api_version()`'
expect documents.sh docs/A.md 'See `test_lock__is_frobnicated`.'
expect documents.sh docs/A.md 'The mutant frobnicated-lock shows it.'
expect documents.sh docs/A.md 'Run q99_frobnicate.'
expect documents.sh client-lib/include/lockd/a.h 'typedef void lockd_a_fn(void *user);'
expect documents.sh docs/adr/0001-a.md '# 1. Not in the index'
expect documents.sh docs/a.1.scd 'Exits 128+_N_.'
expect lease_rules.py tests/models/leases/a.pml 'mtype:rule = { UNLISTED }'
expect lease_rules.py docs/internals/LEASES.md 'Other | `OTHER` | `wait_first()` | no-wait'
expect lease_rules.py docs/internals/LEASES.md 'Wait | `WAIT` | no-wait'
expect lease_rules.py docs/internals/LEASES.md '**b.pml** |||'
# lease_rule_edit FILE SED_SCRIPT: lease_rules.py fails after the edit.
lease_rule_edit() {
	fresh
	sed -i "$2" "$tree/$1"
	planted=$((planted + 1))
	if "$lint/lease_rules.py" "$tree" >/dev/null; then
		echo "lease_rules.py accepts $1 after $2"
		failed=1
	fi
}
lease_rule_edit sdk/python/lockd/a.py s/wait_first/renamed/
lease_rule_edit docs/internals/LEASES.md s/no-wait/renamed/
lease_rule_edit tests/mutants/no-wait.patch s/unit/seeds/
lease_rule_edit tests/unit/raft/test_a.c s/test_a/test_b/
lease_rule_edit tests/models/leases/a.cases /WITHOUT/d
fresh
echo 'extern int f;' >"$tree/cli/a.h"
if ! "$lint/style.sh" "$tree" | grep '^skipped: '; then
	expect style.sh cli/a.c 'int  f(void);'
	expect style.sh tls/a.c 'int  f(void);'
	expect style.sh raft/src/a.h 'extern int  f;'
	expect style.sh cli/a.c $'int f(const int *p);\nint f(const int *p) {\n\treturn p ? 0 : *p;\n}'
	expect style.sh cli/a.c $'int f(int n);\nint f(int n) {\n\treturn n == n;\n}'
	expect style.sh cli/a.c 'extern int __reserved;'
	expect style.sh cli/a.c '#define _RESERVED 1'
	# An older file is exempt only under its listed path.
	fresh
	echo 'int  f(void);' >"$tree/api/frame.c"
	"$lint/style.sh" "$tree" || { echo "style.sh wants an older file changed"; failed=1; }
	mv "$tree/api/frame.c" "$tree/lockd/io/frame.c"
	"$lint/style.sh" "$tree" >/dev/null 2>&1 && { echo "style.sh exempts a file by its base name"; failed=1; }
fi

# symbols STATUS BODY: symbols.sh exits with STATUS if a function in the lowest layer has this body.
symbols() {
	local objects=$tree/build/lockd/node/CMakeFiles/node.dir name
	mkdir -p "$objects"/{base,serve}
	for name in known other; do echo "void $name(void) {}" | "$cc" -c -x c -o "$objects/serve/$name.c.o" -; done
	echo "void known(void), other(void), sync(void); void a(void) { $2 }" | "$cc" -c -x c -o "$objects/base/a.c.o" -
	ar rc "$tree/build/a.a" "$objects"/*/*.o
	echo 'lockd/node/base/a.c lockd/node/serve/known.c' >"$tree/build/upward"
	UPWARD_CALLS=$tree/build/upward "$lint/symbols.sh" "$tree"/build/a.a{,,,} "$objects"/*/*.o >"$tree/build/out"
	[ $? -eq "$1" ] || { echo "symbols.sh does not exit with $1 for: $2"; cat "$tree/build/out"; failed=1; }
	planted=$((planted + $1))
}
symbols 0 'known();'
symbols 1 'known(); other();'
symbols 1 'known(); sync();'
symbols 1 ''
echo "$planted offences planted"
exit $failed
