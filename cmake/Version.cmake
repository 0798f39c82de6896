# SPDX-License-Identifier: Apache-2.0
# The target `version` provides <lockd_version.h>, which defines LOCKD_VERSION as the release and the commit. Every
# build looks up the commit. The header changes with it, so include the header in only one small file per program.
set(version_header ${PROJECT_BINARY_DIR}/version/lockd_version.h)
add_custom_target(version-header
  COMMAND ${CMAKE_COMMAND} -DHEADER=${version_header} -P ${CMAKE_CURRENT_LIST_DIR}/BuildVersion.cmake
  BYPRODUCTS ${version_header}
  COMMENT "Looking up the commit"
  VERBATIM)
add_library(version INTERFACE)
target_include_directories(version INTERFACE ${PROJECT_BINARY_DIR}/version)
add_dependencies(version version-header)
