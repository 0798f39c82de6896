# SPDX-License-Identifier: Apache-2.0
# lockctl. Everything but main() and the client library is an object library, so that the tests can link the same code
# with a library of their own.
file(GLOB sources CONFIGURE_DEPENDS base/*.c output/*.c args/*.c format/*.c format/status/*.c run/*.c verbs/*.c)
add_library(cli OBJECT ${sources})
# The path from lockctl's directory to its helper programs, the same in the build tree and in an installation.
file(RELATIVE_PATH bin_to_libexec ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_LIBEXECDIR}/lockd)
target_compile_definitions(cli PRIVATE _GNU_SOURCE LOCKCTL_COMPANIONS="${bin_to_libexec}/lockctl-")
# lockctl dev runs lockd and the gateways.
file(GLOB dev_sources CONFIGURE_DEPENDS dev/*.c)
file(RELATIVE_PATH bin_to_sbin ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_SBINDIR})
target_sources(cli PRIVATE ${dev_sources})
set_source_files_properties(dev/service.c PROPERTIES COMPILE_DEFINITIONS LOCKCTL_BIN_TO_SBIN="${bin_to_sbin}")
target_include_directories(cli PUBLIC
  ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/client-lib/include ${PROJECT_SOURCE_DIR}/api/include)
target_link_libraries(cli PUBLIC common-views PkgConfig::SMARTCOLS PkgConfig::JANSSON Threads::Threads)

add_library(cli-main OBJECT main.c)
target_link_libraries(cli-main PUBLIC cli PRIVATE version)

# The shared library exports the public functions and nothing else, so that lockctl cannot use more.
add_executable(lockctl)
target_link_libraries(lockctl PRIVATE cli-main cli lockd-client)
# A relative RPATH lets lockctl find its library under any prefix, whether or not ldconfig has run.
file(RELATIVE_PATH bin_to_lib ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_LIBDIR})
set_target_properties(lockctl PROPERTIES INSTALL_RPATH "$ORIGIN/${bin_to_lib}")
install(TARGETS lockctl RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
add_subdirectory(static EXCLUDE_FROM_ALL)

# The directories that each shell searches for completions. fish and zsh also search them under /usr/local.
install(FILES completion/lockctl.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME lockctl)
set(LOCKD_ZSH_COMPLETION_DIR ${CMAKE_INSTALL_DATADIR}/zsh/site-functions CACHE STRING "Directory for the zsh completion")
install(FILES completion/_lockctl DESTINATION ${LOCKD_ZSH_COMPLETION_DIR})
install(FILES completion/lockctl.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)

# lockctl cert and lockctl setup are a separate program, so that lockctl starts without loading OpenSSL.
file(GLOB cert_sources CONFIGURE_DEPENDS cert/*.c setup/*.c)
add_executable(lockctl-cert ${cert_sources})
target_compile_definitions(lockctl-cert PRIVATE _GNU_SOURCE)
target_link_libraries(lockctl-cert PRIVATE cli lockd-client tls)
file(RELATIVE_PATH libexec_to_lib ${CMAKE_INSTALL_FULL_LIBEXECDIR}/lockd ${CMAKE_INSTALL_FULL_LIBDIR})
set_target_properties(lockctl-cert PROPERTIES
  RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/${bin_to_libexec} INSTALL_RPATH "$ORIGIN/${libexec_to_lib}")
install(TARGETS lockctl-cert RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/lockd)

# lockctl top is a separate program, so that lockctl starts without loading ncurses.
add_library(top OBJECT top/display_text.c top/lock_list.c top/poller.c top/ranking.c top/model.c top/screen.c)
target_compile_definitions(top PRIVATE _GNU_SOURCE)
target_link_libraries(top PUBLIC cli PkgConfig::NCURSES)
add_executable(lockctl-top top/main.c)
target_compile_definitions(lockctl-top PRIVATE _GNU_SOURCE)
target_link_libraries(lockctl-top PRIVATE top cli lockd-client)
set_target_properties(lockctl-top PROPERTIES
  RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/${bin_to_libexec} INSTALL_RPATH "$ORIGIN/${libexec_to_lib}")
add_dependencies(lockctl lockctl-top)
install(TARGETS lockctl-top RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/lockd)

# The programs that systemd runs for a singleton. The gate is static so that it ignores LD_PRELOAD; the sanitizers do
# not support static programs.
if(SYSTEMD_FOUND)
  add_executable(lockctl-singleton singleton/cgroup.c singleton/fence.c singleton/gate.c singleton/holder.c
                                   singleton/main.c singleton/process_sessions.c singleton/runtime_files.c
                                   singleton/standby.c singleton/systemd.c)
  target_compile_definitions(lockctl-singleton PRIVATE _GNU_SOURCE)
  target_link_libraries(lockctl-singleton PRIVATE cli lockd-client PkgConfig::SYSTEMD)
  set_target_properties(lockctl-singleton PROPERTIES INSTALL_RPATH "$ORIGIN/${libexec_to_lib}")

  add_executable(lockctl-gate singleton/gate_launcher.c)
  target_compile_definitions(lockctl-gate PRIVATE _GNU_SOURCE)
  target_include_directories(lockctl-gate PRIVATE ${PROJECT_SOURCE_DIR})
  if(NOT LOCKD_SANITIZE)
    include(CheckLinkerFlag)
    check_linker_flag(C -static-pie HAVE_STATIC_PIE)
    target_link_options(lockctl-gate PRIVATE $<IF:$<BOOL:${HAVE_STATIC_PIE}>,-static-pie,-static>)
  endif()

  set_target_properties(lockctl-singleton lockctl-gate PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/${bin_to_libexec})
  add_dependencies(lockctl lockctl-singleton lockctl-gate)
  install(TARGETS lockctl-singleton lockctl-gate RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/lockd)
endif()
