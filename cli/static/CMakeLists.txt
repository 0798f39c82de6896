# SPDX-License-Identifier: Apache-2.0
# The static lockctl: the objects of lockctl and of the library, with replacements for those that need other files.
add_library(cli-static OBJECT modules.c subcommands.c ${PROJECT_SOURCE_DIR}/client-lib/built_in_tls.c
  ${PROJECT_SOURCE_DIR}/client-lib/plugin/tls.c)
target_compile_definitions(cli-static PRIVATE _GNU_SOURCE)
target_link_libraries(cli-static PRIVATE cli tls)

# Build it with scripts/static-lockctl.sh, which fills the directory static-libraries.
if(LOCKD_SELF_CONTAINED)
  add_executable(lockctl-static $<TARGET_OBJECTS:cli-static> $<TARGET_OBJECTS:cli-main>
    "$<FILTER:$<TARGET_OBJECTS:cli>,EXCLUDE,/verb_(dev|singleton|top_cert)[.]c[.]o$>"
    "$<FILTER:$<TARGET_OBJECTS:lockd-driver>,EXCLUDE,/(no_unload|tls_plugin)[.]c[.]o$>"
    $<TARGET_OBJECTS:lockd-core> $<TARGET_OBJECTS:common-discovery> $<TARGET_OBJECTS:tls>)
  target_link_options(lockctl-static PRIVATE
    -static-pie -L${PROJECT_BINARY_DIR}/static-libraries -Wl,--gc-sections,--wrap=setlocale)
  target_link_libraries(lockctl-static PRIVATE
    $<TARGET_FILE:common-views> $<TARGET_FILE:common> $<TARGET_FILE:api> -l:smartcols.o -ljansson -lssl -lcrypto -lprotobuf-c -lxxhash -lmd)
endif()
