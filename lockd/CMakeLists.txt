# SPDX-License-Identifier: Apache-2.0
# The layers, lowest first. Each may use only those listed before it.
add_subdirectory(state)
add_subdirectory(node)
add_subdirectory(store)
add_subdirectory(io)
add_subdirectory(peers)
add_subdirectory(offline)
add_subdirectory(server)

add_executable(lockd main.c connect_shim.c getaddrinfo_shim.c)
target_link_libraries(lockd PRIVATE config server offline version ${CMAKE_DL_LIBS})
target_compile_definitions(lockd PRIVATE _GNU_SOURCE)
install(TARGETS lockd RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
