# SPDX-License-Identifier: Apache-2.0
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

# These versions have the interfaces that lockd uses. Before 0.8, xxHash computed other checksums.
find_package(nng 1.5.2 CONFIG REQUIRED)
pkg_check_modules(PROTOBUF_C REQUIRED IMPORTED_TARGET libprotobuf-c>=1.3)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash>=0.8)
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3>=3.34)
pkg_check_modules(SMARTCOLS REQUIRED IMPORTED_TARGET smartcols>=2.33)
pkg_check_modules(NCURSES REQUIRED IMPORTED_TARGET ncursesw>=6)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson>=2.13)
pkg_check_modules(CJOSE REQUIRED IMPORTED_TARGET cjose>=0.6.1)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.87) # only for lockd-web
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd>=0.9.71)
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls) # for the gateways, because libmicrohttpd uses it
pkg_search_module(LUA REQUIRED IMPORTED_TARGET lua5.1 lua-5.1 lua51) # the language of Redis scripts
pkg_check_modules(LIBBSD REQUIRED IMPORTED_TARGET libbsd>=0.10)
pkg_check_modules(LIBMD REQUIRED IMPORTED_TARGET libmd>=1.0)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET openssl>=3)
pkg_check_modules(SYSTEMD IMPORTED_TARGET libsystemd>=239)

if(LOCKD_SELF_CONTAINED)
  foreach(module PROTOBUF_C XXHASH LIBMD)
    list(TRANSFORM ${module}_LINK_LIBRARIES REPLACE "\\.so$" .a)
    set_property(TARGET PkgConfig::${module} PROPERTY INTERFACE_LINK_LIBRARIES ${${module}_LINK_LIBRARIES})
  endforeach()
endif()

if(LOCKD_TESTS)
  pkg_check_modules(CMOCKA IMPORTED_TARGET cmocka>=1.1)
  if(NOT CMOCKA_FOUND)
    message(FATAL_ERROR "The tests need cmocka (Debian: libcmocka-dev). Without tests: -DLOCKD_TESTS=OFF")
  endif()
  # cmocka 2 deprecates assertions whose replacements cmocka 1 lacks. The misspelling is that of cmocka 2.0.
  target_compile_definitions(PkgConfig::CMOCKA INTERFACE
    CMOCKA_DISABLE_DEPRECATION_WARNINGS CMOCKA_DISABLE_DEPRECTATION_WARNINGS)
endif()

# protobuf-c 1.5 deprecates protoc-c in favour of protoc with the plug-in protoc-gen-c.
find_program(PROTOC_GEN_C protoc-gen-c REQUIRED)
find_program(PROTOC_C NAMES protoc protoc-c REQUIRED)
find_program(SCDOC scdoc REQUIRED)
