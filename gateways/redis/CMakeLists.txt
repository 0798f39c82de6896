# SPDX-License-Identifier: Apache-2.0
# lockd-redis: the Redis lock idiom.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.c)
# Everything but main() is an object library, so that tests can link it.
add_library(redis-gateway OBJECT ${sources})
target_link_libraries(redis-gateway PUBLIC gateway-base PkgConfig::LUA PkgConfig::LIBMD)
add_gateway(lockd-redis redis-gateway)
