# SPDX-License-Identifier: Apache-2.0
# The running node.
file(GLOB sources CONFIGURE_DEPENDS *.c)
list(FILTER sources EXCLUDE REGEX "/config[^/]*[.]c$")
add_library(server STATIC ${sources})
target_link_libraries(server PUBLIC config peers PRIVATE PkgConfig::MICROHTTPD)
target_compile_definitions(server PRIVATE _GNU_SOURCE)

# The configuration is a library of its own so that its tests need nothing else.
add_library(config STATIC config.c config_arguments.c config_file.c data_dir_name_check.c config_environment.c
  ../io/address.c ../io/log.c ../io/log_json.c)
target_include_directories(config PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(config PUBLIC api raft)
target_compile_definitions(config PRIVATE _GNU_SOURCE)
