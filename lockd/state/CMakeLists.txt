# SPDX-License-Identifier: Apache-2.0
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
add_library(state STATIC ${sources})
target_link_libraries(state PUBLIC api PkgConfig::LIBMD)
