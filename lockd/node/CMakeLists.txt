# SPDX-License-Identifier: Apache-2.0
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
add_library(node STATIC ${sources})
target_link_libraries(node PUBLIC raft state api common PRIVATE PkgConfig::LIBBSD)
