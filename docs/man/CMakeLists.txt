# SPDX-License-Identifier: Apache-2.0
# NAME.SECTION.scd → NAME.SECTION, installed where man looks for it. tests/unit/cli/test_manual.c holds the pages to the
# tables of the program and of the library.
set(pages
  lockctl.1 lockctl-lock.1 lockctl-cluster.1 lockctl-setup.1 lockctl-singleton.1
  lockd.8 lockd-web.1 lockd-redis.1 lockd.conf.5
  lockd.3 lockd_open.3 lockd_session_open.3 lockd_acquire.3 lockd_observe.3 lockd_look.3 lockd_change_members.3
  lockd_backup.3 lockd_acquire_with.3 lockd_watch.3 lockd_give_order.3 lockd_dispatch.3 lockd_set_rule.3 lockd_get_layout.3
  lockd_recover_group.3 lockd_group_quorum.3 lockd_lease_acquire.3 lockd_run.3 lockd_hold_wait.3
  lockd_direct_acquire.3
  lockd_hold_set_release_mode.3)
set(built)
foreach(page ${pages})
  set(source ${CMAKE_CURRENT_SOURCE_DIR}/${page}.scd)
  set(out ${CMAKE_CURRENT_BINARY_DIR}/${page})
  add_custom_command(
    OUTPUT ${out}
    COMMAND sh -c "\"$1\" < \"$2\" > \"$3\"" sh ${SCDOC} ${source} ${out}
    DEPENDS ${source}
    VERBATIM)
  list(APPEND built ${out})
  string(REGEX REPLACE ".*\\." "" section ${page})
  install(FILES ${out} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section})

  # `man lockd_release` finds the page of its family: one link for every further name on the line of names.
  string(REGEX REPLACE "\\.[0-9]$" "" title ${page})
  file(STRINGS ${source} names REGEX "^${title}, .* - " LIMIT_COUNT 1)
  string(REGEX REPLACE " - .*" "" names "${names}")
  string(REPLACE ", " ";" names "${names}")
  list(REMOVE_ITEM names ${title})
  foreach(name ${names})
    file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/${name}.${section} ".so man${section}/${page}\n")
    install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${name}.${section} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section})
  endforeach()
endforeach()
add_custom_target(manual ALL DEPENDS ${built})
