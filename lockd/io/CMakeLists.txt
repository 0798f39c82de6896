# SPDX-License-Identifier: Apache-2.0
# Threads and streams.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
add_library(io STATIC ${sources})
target_include_directories(io PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(io PUBLIC node raft api common common-discovery store tls nng::nng Threads::Threads)
target_compile_definitions(io PRIVATE _GNU_SOURCE)
if(SYSTEMD_FOUND)
  target_link_libraries(io PRIVATE PkgConfig::SYSTEMD)
  target_compile_definitions(io PRIVATE LOCKD_HAVE_SYSTEMD=1)
else()
  target_compile_definitions(io PRIVATE LOCKD_HAVE_SYSTEMD=0)
endif()
