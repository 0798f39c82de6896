# SPDX-License-Identifier: Apache-2.0
# Installs the guides and the files that they refer to. The man pages name these paths under share/doc/lockd.
add_subdirectory(man)
include(${PROJECT_SOURCE_DIR}/cmake/InstalledGuides.cmake)

set(patterns
    CHANGELOG.md docs/*.md docs/recipes/*.md docs/images/*.svg docs/lockctl.schema.json
    examples/election/*.* examples/failover/*.* examples/fencing/*.* examples/monitoring/*.* sdk/*/README.md)
list(TRANSFORM patterns PREPEND ${PROJECT_SOURCE_DIR}/)
file(GLOB files CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} ${patterns})

set(output ${CMAKE_CURRENT_BINARY_DIR}/guides)
set(sources)
set(built)
foreach(file ${files})
  installed_path(${file} path)
  cmake_path(GET path PARENT_PATH directory)
  if(file MATCHES "\\.md$")
    list(APPEND sources ${PROJECT_SOURCE_DIR}/${file})
    list(APPEND built ${output}/${path})
    install(FILES ${output}/${path} DESTINATION ${CMAKE_INSTALL_DOCDIR}/${directory})
  elseif(file MATCHES "\\.sh$")
    install(PROGRAMS ${PROJECT_SOURCE_DIR}/${file} DESTINATION ${CMAKE_INSTALL_DOCDIR}/${directory})
  else()
    install(FILES ${PROJECT_SOURCE_DIR}/${file} DESTINATION ${CMAKE_INSTALL_DOCDIR}/${directory})
  endif()
endforeach()

add_custom_command(
  OUTPUT ${built}
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DOUTPUT=${output} "-DFILES=${files}"
          -P ${PROJECT_SOURCE_DIR}/cmake/InstalledGuides.cmake
  DEPENDS ${sources} ${PROJECT_SOURCE_DIR}/cmake/InstalledGuides.cmake
  COMMENT "Adapting the links of the guides"
  VERBATIM)
add_custom_target(guides DEPENDS ${built})
add_dependencies(manual guides)
