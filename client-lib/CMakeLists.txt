# SPDX-License-Identifier: Apache-2.0
# liblockd, as a shared and a static library. Both include the objects of api/, so neither depends on another library of
# this project.
file(GLOB_RECURSE core CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} src/*.c)
set(driver ${core})
list(FILTER core EXCLUDE REGEX ^src/driver/)
list(FILTER driver INCLUDE REGEX ^src/driver/)
include(unwinding.cmake)

# The deterministic core. The simulator links it with a driver of its own.
add_library(lockd-core OBJECT ${core})
target_compile_definitions(lockd-core PRIVATE _GNU_SOURCE)
target_include_directories(lockd-core PUBLIC include ${LIBBSD_INCLUDE_DIRS})
target_link_libraries(lockd-core PUBLIC api PkgConfig::LIBMD)

add_library(lockd-driver OBJECT ${driver})
target_compile_definitions(lockd-driver PRIVATE _GNU_SOURCE LOCKD__PLUGIN_FOLDER="${CMAKE_INSTALL_FULL_LIBDIR}")
target_link_libraries(lockd-driver PUBLIC lockd-core common-discovery)

# The core and the driver with their internal symbols visible, for tests.
add_library(lockd-parts STATIC EXCLUDE_FROM_ALL)
target_link_libraries(lockd-parts PUBLIC lockd-core lockd-driver)

set(objects $<TARGET_OBJECTS:lockd-core> $<TARGET_OBJECTS:lockd-driver> $<TARGET_OBJECTS:api>
  $<TARGET_OBJECTS:common-discovery>)

add_library(lockd-shared SHARED ${objects} unwinder.c)
set_target_properties(lockd-shared PROPERTIES
  OUTPUT_NAME lockd VERSION ${PROJECT_VERSION} SOVERSION 0 LINKER_LANGUAGE C
  LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/liblockd.map)
target_link_options(lockd-shared PRIVATE -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/liblockd.map)
add_library(lockd-client ALIAS lockd-shared)
if(LOCKD_SELF_CONTAINED)
  target_compile_definitions(lockd-shared PRIVATE _GNU_SOURCE LOCKD__SELF_CONTAINED)
endif()

# Link a single object and localize its hidden symbols, so that internal names such as frame_parse() cannot collide with
# those of the program. Section groups are dissolved, because the linker would keep only one of the program's and the
# library's copies of a group, although they no longer share its symbol.
add_custom_command(
  OUTPUT lockd.o
  COMMAND ${CMAKE_LINKER} -r -o lockd.o ${objects}
  COMMAND ${CMAKE_OBJCOPY} --localize-hidden --remove-section=.group lockd.o
  DEPENDS lockd-core lockd-driver api common-discovery ${objects}
  COMMAND_EXPAND_LISTS
  VERBATIM)
add_library(lockd-static STATIC ${CMAKE_CURRENT_BINARY_DIR}/lockd.o)
set_target_properties(lockd-static PROPERTIES OUTPUT_NAME lockd LINKER_LANGUAGE C)

foreach(library lockd-shared lockd-static)
  target_include_directories(${library} PUBLIC include ${PROJECT_SOURCE_DIR}/api/include)
  target_link_libraries(${library} PRIVATE PkgConfig::PROTOBUF_C PkgConfig::XXHASH PkgConfig::LIBMD Threads::Threads)
endforeach()

# The plug-in that the library loads when a connection uses TLS. The library searches its own directory first.
add_library(lockd-tls SHARED plugin/allocator.c plugin/tls.c)
target_compile_definitions(lockd-tls PRIVATE _GNU_SOURCE)
set_target_properties(lockd-tls PROPERTIES
  VERSION ${PROJECT_VERSION} SOVERSION 0 LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/liblockd-tls.map)
target_link_options(lockd-tls PRIVATE
  -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/liblockd-tls.map -Wl,--exclude-libs,ALL -Wl,--as-needed)
target_link_libraries(lockd-tls PRIVATE tls ${CMAKE_DL_LIBS})
set_target_properties(lockd-shared PROPERTIES BUILD_RPATH "$ORIGIN" INSTALL_RPATH "$ORIGIN")
add_dependencies(lockd-shared lockd-tls)

install(TARGETS lockd-tls LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} NAMELINK_SKIP)
install(TARGETS lockd-shared lockd-static
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR})
configure_file(remove_other_releases.cmake.in remove_other_releases.cmake @ONLY)
install(SCRIPT ${CMAKE_CURRENT_BINARY_DIR}/remove_other_releases.cmake)
install(FILES include/lockd/lockd.h include/lockd/admin.h include/lockd/direct.h include/lockd/fence.h include/lockd/groups.h include/lockd/hold.h include/lockd/lease.h include/lockd/run.h include/lockd/watch.h ${PROJECT_SOURCE_DIR}/api/include/lockd/status.h
  DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/lockd)

# Files for pkg-config and find_package(lockd). Their paths are relative, so that an installation can be moved or staged
# under another prefix. A directory that was configured as an absolute path replaces the prefix in cmake_path(APPEND).
set(pc_prefix "\${prefix}")
cmake_path(APPEND pc_prefix ${CMAKE_INSTALL_LIBDIR} OUTPUT_VARIABLE pc_libdir)
cmake_path(APPEND pc_prefix ${CMAKE_INSTALL_INCLUDEDIR} OUTPUT_VARIABLE pc_includedir)
file(RELATIVE_PATH pc_to_prefix ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})
file(RELATIVE_PATH config_to_libdir ${CMAKE_INSTALL_FULL_LIBDIR}/cmake/lockd ${CMAKE_INSTALL_FULL_LIBDIR})
file(RELATIVE_PATH config_to_includedir ${CMAKE_INSTALL_FULL_LIBDIR}/cmake/lockd ${CMAKE_INSTALL_FULL_INCLUDEDIR})
configure_file(lockd.pc.in lockd.pc @ONLY)
configure_file(lockd-config.cmake.in lockd-config.cmake @ONLY)
include(CMakePackageConfigHelpers)
write_basic_package_version_file(lockd-config-version.cmake COMPATIBILITY SameMajorVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/lockd.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/lockd-config.cmake ${CMAKE_CURRENT_BINARY_DIR}/lockd-config-version.cmake
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/lockd)
