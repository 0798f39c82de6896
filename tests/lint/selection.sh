#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# selection.sh ROOT: in a small repository, checks that tests and linters omit only what has not changed.
. "$(dirname "$0")/../integration/harness/test.bash"
root=$(realpath "${1:?usage: selection.sh ROOT}") folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@example.org
mkdir -p "$folder"/tree/{cli,docs}
(cd "$root" && cp --parents .ci/run .clang-format .clang-tidy .shellcheckrc .gitignore scripts/ctest.bash \
	scripts/{costs,skipped,failed}.py tests/harness/{changed.bash,launch.sh,unknown_commands.bash} \
	tests/lint/{style.sh,scripts.sh,older-files.txt} tests/integration/manual/procedures.py "$folder/tree") || exit 1
cd "$folder/tree" || exit 1

# The base commit has a lint error in each language, which only a run that omits nothing can find.
printf '#include "cli/a.h"\n' | tee cli/a.c >cli/b.c
printf 'extern int a;\n' >cli/a.h
printf 'extern int __reserved;\n' >cli/old.c
printf '#!/bin/sh\necho $1\n' >cli/old.sh
printf '# Title\nRun `lockctl ls`.\n```sh\nlockctl status\n```\n' >docs/A.md
printf '%s\n' 'cmake_minimum_required(VERSION 4.4)' 'project(a C)' 'include_directories(.)' \
	'add_library(a cli/a.c cli/b.c cli/old.c)' >CMakeLists.txt
expect_exit 0 cmake -B build/dev -G Ninja -DCMAKE_EXPORT_COMPILE_COMMANDS=ON
expect_exit 0 cmake --build build/dev
commit() { git add -A && git commit -q --allow-empty -m test || fail "cannot commit"; }
git init -q && commit
LOCKD_TEST_SINCE=$(git rev-parse --short HEAD)
export LOCKD_TEST_SINCE

# after CHANGE STATUS COMMAND...: the command has this exit status, before and after a commit of the change.
after() {
	eval "$1"
	expect_exit "${@:2}"
	commit
	expect_exit "${@:2}"
	git reset -q --hard "$LOCKD_TEST_SINCE"
}
failing_test=(tests/harness/launch.sh dev.a deadlines 'cli/*.h commands:docs/A.md' sh -c 'exit 3')
after : 77 "${failing_test[@]}"
after 'echo >>cli/a.c' 77 "${failing_test[@]}"
after 'echo More prose. >>docs/A.md' 77 "${failing_test[@]}"
for change in 'echo >>cli/a.h' 'touch cli/new.h' 'git mv cli/a.h cli/z.h' 'sed -i s/status/top/ docs/A.md' \
	'sed -i s/ls/top/ docs/A.md' 'sed -i s/Title/Other/ docs/A.md'; do
	after "$change" 3 "${failing_test[@]}"
done
after 'git mv docs/A.md docs/B.md' 1 "${failing_test[@]}"
expect_text "$folder/err" 'docs/A.md'

# A shallow clone and an unpacked archive lack the commit.
commit
git clone -q --depth 1 "file://$PWD" ../shallow
mkdir ../archive && git archive HEAD | tar -x -C ../archive
for copy in shallow archive; do expect_exit 3 env -C ../$copy "${failing_test[@]}"; done
LOCKD_TEST_SINCE='' expect_exit 3 "${failing_test[@]}"

shell=(tests/lint/scripts.sh . shellcheck) style=(tests/lint/style.sh . "$PWD/build/dev")
after 'echo : >>.ci/run' 0 "${shell[@]}"
after 'echo : >>cli/old.sh' 123 "${shell[@]}"
if ! "${style[@]}" | grep '^skipped: '; then
	after : 0 "${style[@]}"
	after "echo 'extern int b;' >>cli/a.h" 0 "${style[@]}"
	after "echo 'extern int __b;' >>cli/a.h" 1 "${style[@]}"
	expect_text "$folder/out" 'cli/a.h:.*__b'
	after "echo 'extern int __b;' >>cli/b.c" 1 "${style[@]}"
	after "echo 'extern int  b;' >>cli/a.h" 1 "${style[@]}"
	for change in 'echo >>.clang-tidy' "echo 'extern int b;' >cli/not_built.h"; do
		after "$change" 1 "${style[@]}"
		expect_text "$folder/out" 'cli/old.c:.*__reserved'
	done
	LOCKD_TEST_SINCE='' expect_exit 1 "${style[@]}"
fi

# .ci/run passes the latest release to both tiers. Exceeding the budget causes only a warning.
mkdir tests/released
cp "$root/tests/released/release.bash" tests/released
cat >scripts/test.sh <<'END'
#!/usr/bin/env bash
echo "since $LOCKD_TEST_SINCE"
for ((i = 1; i < 40; i++)); do echo "0m1.000s 0m${COST}s" >"$LOCKD_TEST_REPORTS/dev.test$i.cpu"; done
echo '0m0.000s 1m0,000s' >"$LOCKD_TEST_REPORTS/dev.sim.more_seeds.cpu"
END
chmod +x scripts/test.sh
latest=$(grep -oP '^\| [0-9.]+ \| \K[0-9a-f]{7}(?= )' "$root/docs/COMPATIBILITY.md" | tail -n 1)
unset LOCKD_TEST_REPORTS
COST=28.000 expect_exit 0 .ci/run
[ "$(grep -cx "since $latest" "$folder/out")" = 2 ] || fail "the latest release is $latest: $(cat "$folder/out")"
expect_text "$folder/err" "does not find the commit '$latest'"
expect_text "$folder/out" '^== cost: 19.9 units'
! grep warning "$folder/out" || fail "a warning within the budget"
COST=29.000 expect_exit 0 .ci/run
expect_text "$folder/out" '^warning: the budget'
echo ok
