# SPDX-License-Identifier: Apache-2.0
# The code that both gateways use.
file(GLOB sources CONFIGURE_DEPENDS base/*.c)
add_library(gateway-base STATIC ${sources})
target_compile_definitions(gateway-base PUBLIC _GNU_SOURCE)
target_link_libraries(gateway-base PUBLIC common common-discovery version lockd-client PkgConfig::GNUTLS Threads::Threads
  PRIVATE common-metrics tls PkgConfig::CJOSE PkgConfig::JANSSON)

# add_gateway(NAME LIBRARY): the program NAME, from main.c and the object library that has the other sources.
function(add_gateway name library)
  add_executable(${name} main.c)
  target_link_libraries(${name} PRIVATE ${library})
  # Find liblockd relative to the executable, like lockctl.
  file(RELATIVE_PATH bin_to_lib ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_LIBDIR})
  set_target_properties(${name} PROPERTIES INSTALL_RPATH "$ORIGIN/${bin_to_lib}")
  install(TARGETS ${name} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
endfunction()

add_subdirectory(http ${PROJECT_BINARY_DIR}/web) # scripts find lockd-web there in every version
add_subdirectory(redis)
