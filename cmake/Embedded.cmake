# SPDX-License-Identifier: Apache-2.0
# lockd as part of another project (add_subdirectory, FetchContent): the client library as the target lockd::lockd, its
# TLS plug-in as lockd-tls, and no other targets or tests. The library is static, or shared with BUILD_SHARED_LIBS.
# Only `cmake --install --component lockd` installs files.
find_package(PkgConfig REQUIRED)
pkg_check_modules(LOCKD_PROTOBUF_C REQUIRED libprotobuf-c>=1.3)
pkg_check_modules(LOCKD_XXHASH REQUIRED libxxhash>=0.8)
pkg_check_modules(LOCKD_MD REQUIRED libmd>=1.0)
pkg_check_modules(LOCKD_LIBBSD REQUIRED libbsd>=0.10)
pkg_check_modules(LOCKD_OPENSSL openssl>=3)
find_program(LOCKD_PROTOC_GEN_C protoc-gen-c REQUIRED)
find_program(LOCKD_PROTOC_C NAMES protoc protoc-c REQUIRED)

set(PROTOC_C ${LOCKD_PROTOC_C})
include(api/schemas.cmake)
include(client-lib/unwinding.cmake)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/api/*.c ${PROJECT_SOURCE_DIR}/common/discovery/*.c
  ${PROJECT_SOURCE_DIR}/client-lib/src/*.c)
add_library(lockd ${sources} ${generated})
add_library(lockd::lockd ALIAS lockd)
set_target_properties(lockd PROPERTIES
  C_STANDARD 23 C_EXTENSIONS ON C_VISIBILITY_PRESET hidden POSITION_INDEPENDENT_CODE ON LINKER_LANGUAGE C
  VERSION ${PROJECT_VERSION} SOVERSION 0 UNITY_BUILD OFF)
# The same options as in lockd's own builds. Assertions stay on, and warnings are hidden from the embedding project.
target_compile_definitions(lockd PRIVATE _GNU_SOURCE)
target_compile_options(lockd PRIVATE -fno-strict-aliasing -UNDEBUG -w)
target_include_directories(lockd
  PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/client-lib/include> $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/api/include>
         $<INSTALL_INTERFACE:include>
  PRIVATE ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}
          ${LOCKD_PROTOBUF_C_INCLUDE_DIRS} ${LOCKD_XXHASH_INCLUDE_DIRS} ${LOCKD_MD_INCLUDE_DIRS} ${LOCKD_LIBBSD_INCLUDE_DIRS})
target_link_libraries(lockd
  PRIVATE ${LOCKD_PROTOBUF_C_LINK_LIBRARIES} ${LOCKD_XXHASH_LINK_LIBRARIES} ${LOCKD_MD_LINK_LIBRARIES} -pthread)

get_target_property(type lockd TYPE)
if(type STREQUAL SHARED_LIBRARY)
  target_sources(lockd PRIVATE client-lib/unwinder.c)
  target_link_options(lockd PRIVATE -Wl,--version-script=${PROJECT_SOURCE_DIR}/client-lib/liblockd.map)
else()
  # Link a single object and localize its hidden symbols, so that internal names such as frame_parse() cannot collide
  # with those of the program. client-lib/CMakeLists.txt explains the section groups. objcopy cannot process the
  # objects of link-time optimization.
  target_compile_options(lockd PRIVATE -fno-lto)
  add_custom_command(TARGET lockd POST_BUILD
    COMMAND ${CMAKE_LINKER} -r -o lockd.o $<TARGET_OBJECTS:lockd>
    COMMAND ${CMAKE_OBJCOPY} --localize-hidden --remove-section=.group lockd.o
    COMMAND ${CMAKE_COMMAND} -E rm $<TARGET_FILE:lockd>
    COMMAND ${CMAKE_AR} rcs $<TARGET_FILE:lockd> lockd.o
    COMMAND_EXPAND_LISTS
    VERBATIM)
endif()

# CMake lets the embedding project export a target only if the libraries that it links belong to an export too.
set(component COMPONENT lockd EXCLUDE_FROM_ALL)
install(TARGETS lockd EXPORT lockd-config DESTINATION lib ${component})
install(DIRECTORY client-lib/include/ api/include/ DESTINATION include ${component})
install(EXPORT lockd-config NAMESPACE lockd:: DESTINATION lib/cmake/lockd ${component})
export(EXPORT lockd-config NAMESPACE lockd::)

if(NOT LOCKD_OPENSSL_FOUND)
  message(WARNING "lockd: the TLS plug-in is not built, because OpenSSL 3 or later was not found (Debian: libssl-dev).")
  return()
endif()

# The library loads the plug-in when a connection first needs TLS.
file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/client-lib/plugin/*.c ${PROJECT_SOURCE_DIR}/tls/*.c)
add_library(lockd-tls SHARED ${sources} ${PROJECT_SOURCE_DIR}/api/buffer.c ${PROJECT_SOURCE_DIR}/api/text.c)
set_target_properties(lockd-tls PROPERTIES
  C_STANDARD 23 C_EXTENSIONS ON C_VISIBILITY_PRESET hidden VERSION ${PROJECT_VERSION} SOVERSION 0 UNITY_BUILD OFF)
target_compile_definitions(lockd-tls PRIVATE _GNU_SOURCE)
target_compile_options(lockd-tls PRIVATE -fno-strict-aliasing -UNDEBUG -w)
target_include_directories(lockd-tls PRIVATE
  ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/api/include ${LOCKD_OPENSSL_INCLUDE_DIRS})
target_link_libraries(lockd-tls PRIVATE ${LOCKD_OPENSSL_LINK_LIBRARIES} ${CMAKE_DL_LIBS} -pthread)
target_link_options(lockd-tls PRIVATE -Wl,--version-script=${PROJECT_SOURCE_DIR}/client-lib/liblockd-tls.map)
add_dependencies(lockd lockd-tls)
install(TARGETS lockd-tls DESTINATION lib ${component})

if(type STREQUAL SHARED_LIBRARY)
  set_property(TARGET lockd APPEND PROPERTY BUILD_RPATH $ORIGIN)
  set_property(TARGET lockd APPEND PROPERTY INSTALL_RPATH $ORIGIN)
else()
  # CMake adds a link directory to the program's run path in the build tree, and removes it on installation.
  target_link_directories(lockd INTERFACE $<BUILD_INTERFACE:$<TARGET_FILE_DIR:lockd-tls>> $<INSTALL_INTERFACE:lib>)
endif()
