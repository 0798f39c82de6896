# SPDX-License-Identifier: Apache-2.0
set(LOCKD_UNIT_DIR lib/systemd/system CACHE STRING "Where the unit goes, below the prefix")
configure_file(install.cmake.in install.cmake @ONLY)
install(SCRIPT ${CMAKE_CURRENT_BINARY_DIR}/install.cmake)
install(FILES lockd.conf DESTINATION ${CMAKE_INSTALL_DOCDIR})
foreach(gateway lockd-web lockd-redis)
  install(FILES ${gateway}.sysusers DESTINATION lib/sysusers.d RENAME ${gateway}.conf)
endforeach()
