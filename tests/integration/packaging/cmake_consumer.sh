#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# cmake_consumer.sh BUILD SOURCE: checks that another CMake project can import lockd::lockd from an installation or from
# the sources. It imports no other targets, so its own may have the same names as lockd's. Each program takes a lock
# over TLS, from its build tree and after installation. Also checks that only the tests need cmocka, and that `install`
# builds no tests.
. "$(dirname "$0")/../harness/tls_node.bash"
build=$1 source=$2
cluster_begin "$build" 1
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
require_tls
unset LD_LIBRARY_PATH
expect_exit 0 cmake --install "$build" --prefix "$folder/prefix"
san=$(grep -oP '^LOCKD_SANITIZE:STRING=\K.+' "$build/CMakeCache.txt" || true)

# project NAME LINES: creates a project in directory NAME that imports lockd::lockd with the CMake code LINES.
project() {
	mkdir "$folder/$1"
	cat >"$folder/$1/CMakeLists.txt" <<-END
		cmake_minimum_required(VERSION 4.4)
		project(theirs LANGUAGES C)
		enable_testing()
		$2
		foreach(name api config lock tests)
		  add_executable(\${name} $source/examples/lock.c)
		endforeach()
		target_link_libraries(api PRIVATE lockd::lockd)
		target_link_libraries(config PRIVATE lockd::lockd)
		target_link_libraries(lock PRIVATE lockd::lockd)
		target_link_libraries(tests PRIVATE lockd::lockd)
		add_test(NAME lock COMMAND lock)
		install(TARGETS lock)
	END
}
# serves NAME FLAGS…: builds the project and runs its only test, a program that takes a lock.
serves() {
	local name=$1
	shift
	expect_exit 0 cmake -S "$folder/$name" -B "$folder/$name/build" -G Ninja "-DCMAKE_C_FLAGS=${san:+-fsanitize=$san}" "$@"
	expect_exit 0 cmake --build "$folder/$name/build"
	expect_exit 0 ctest --test-dir "$folder/$name/build"
	expect_text "$folder/out" 'tests passed.* out of 1$'
}

project installed 'find_package(lockd 0.1 REQUIRED)'
serves installed "-DCMAKE_PREFIX_PATH=$folder/prefix"

# FETCHCONTENT_SOURCE_DIR_LOCKD replaces the download.
project fetched 'include(FetchContent)
	FetchContent_Declare(lockd GIT_REPOSITORY https://example.org/lockd.git)
	set(CMAKE_INSTALL_RPATH "$ORIGIN/../lib")
	FetchContent_MakeAvailable(lockd)
	enable_language(CXX)
	set(CMAKE_CXX_FLAGS "${CMAKE_C_FLAGS}")
	add_executable(exceptions ${lockd_SOURCE_DIR}/tests/integration/library/exceptions.cpp)
	target_link_libraries(exceptions PRIVATE lockd::lockd)
	install(TARGETS lockd lockd-tls DESTINATION lib COMPONENT libraries EXCLUDE_FROM_ALL)'
launcher=$(command -v ccache)
for shared in OFF ON; do
	# A sanitizer's dlopen() ignores the run path of the program.
	[ -z "$san" ] || export LD_LIBRARY_PATH=$folder/fetched/build/_deps/lockd-build
	serves fetched "-DFETCHCONTENT_SOURCE_DIR_LOCKD=$source" -DBUILD_SHARED_LIBS=$shared ${launcher:+"-DCMAKE_C_COMPILER_LAUNCHER=$launcher"}
	expect_exit 0 "$folder/fetched/build/exceptions"
	for component in Unspecified libraries; do
		expect_exit 0 cmake --install "$folder/fetched/build" --prefix "$folder/shared-$shared" --component $component
	done
	mv "$folder/fetched/build" "$folder/fetched/hidden"
	[ -z "$san" ] || export LD_LIBRARY_PATH=$folder/shared-$shared/lib
	expect_exit 0 "$folder/shared-$shared/bin/lock"
	mv "$folder/fetched/hidden" "$folder/fetched/build"
done
ours=$(cmake --build "$folder/fetched/build" --target help | grep -oP '^[\w.-]+(?=: phony$)' |
	grep -vxE 'all|api|clean|codegen|config|edit_cache|exceptions|help|install|list_install_components|lock|lockd|lockd-tls|liblockd.*|rebuild_cache|test|tests')
[ -z "$ours" ] || fail "these targets came along: $ours"
expect_exit 0 cmake --install "$folder/fetched/build" --prefix "$folder/theirs"
[ "$(cd "$folder/theirs" && find . -type f)" = ./bin/lock ] || fail "these files came along: $(find "$folder/theirs")"

# A project with a unity build and link-time optimization exports a library that links lockd. Another one imports it.
project exporting "add_subdirectory($source lockd)
	add_library(wrapper STATIC wrapper.c)
	target_link_libraries(wrapper PUBLIC lockd::lockd)
	install(TARGETS wrapper EXPORT wrapper-config)
	install(EXPORT wrapper-config DESTINATION lib/cmake/wrapper)
	export(EXPORT wrapper-config)"
echo 'int wrapper;' >"$folder/exporting/wrapper.c"
[ -z "$san" ] || export LD_LIBRARY_PATH=$folder/exporting/build/lockd
serves exporting -DCMAKE_UNITY_BUILD=ON -DCMAKE_INTERPROCEDURAL_OPTIMIZATION=ON
for component in Unspecified lockd; do
	expect_exit 0 cmake --install "$folder/exporting/build" --prefix "$folder/exported" --component $component
done
rm -r "$folder/exporting"
project importing 'find_package(lockd REQUIRED)
	find_package(wrapper REQUIRED)
	link_libraries(wrapper)'
[ -z "$san" ] || export LD_LIBRARY_PATH=$folder/exported/lib
serves importing "-DCMAKE_PREFIX_PATH=$folder/exported"

# Without cmocka, lockd can be configured only with LOCKD_TESTS=OFF.
mkdir "$folder/pc"
for path in $(pkg-config --variable pc_path pkg-config | tr : ' '); do
	find "$path" -name '*.pc' ! -name cmocka.pc -exec ln -sf -t "$folder/pc" {} + 2>/dev/null
done
unset PKG_CONFIG_PATH
export PKG_CONFIG_LIBDIR=$folder/pc
expect_exit 1 cmake -S "$source" -B "$folder/with" -G Ninja
expect_text "$folder/err" 'LOCKD_TESTS=OFF'
expect_exit 0 cmake -S "$source" -B "$folder/without" -G Ninja -DLOCKD_TESTS=OFF
# Where OpenSSL is not installed either, an embedding project is configured without the plug-in.
rm "$folder/pc/openssl.pc"
sed -i '/lockd-tls/d' "$folder/fetched/CMakeLists.txt"
expect_exit 0 cmake -S "$folder/fetched" -B "$folder/plain" -G Ninja "-DFETCHCONTENT_SOURCE_DIR_LOCKD=$source"
expect_text "$folder/err" 'TLS plug-in is not built'
unset PKG_CONFIG_LIBDIR
expect_exit 0 cmake -S "$source" -B "$folder/with" -G Ninja
expect_exit 0 ninja -C "$folder/with" -t commands install
expect_text "$folder/out" ' -c .*/lockd/main\.c'
! grep -E ' -c .*/(tests|bench|examples)/' "$folder/out" || fail "install builds what it does not install"
echo ok
