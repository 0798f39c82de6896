# SPDX-License-Identifier: Apache-2.0
# The libraries in the wheel. setup.py builds this project and installs it into the directory of the Python package.
cmake_minimum_required(VERSION 4.4)
set(CMAKE_BUILD_TYPE Release CACHE STRING "")
project(lockd-wheel LANGUAGES C)

set(BUILD_SHARED_LIBS ON)
set(CMAKE_BUILD_WITH_INSTALL_RPATH ON)
add_subdirectory(../.. lockd)
if(NOT TARGET lockd-tls)
  message(FATAL_ERROR "The wheel needs the headers of OpenSSL 3 (Debian: libssl-dev).")
endif()

# Link the small dependencies statically where the system has their archives, so that the wheel does not need them
# installed. The plug-in uses the system's OpenSSL, which receives security updates.
get_target_property(libraries lockd LINK_LIBRARIES)
set_property(TARGET lockd PROPERTY LINK_LIBRARIES)
foreach(library ${libraries})
  string(REGEX REPLACE "\\.so$" .a archive ${library})
  if(EXISTS ${archive})
    set(library ${archive})
  endif()
  target_link_libraries(lockd PRIVATE ${library})
endforeach()

# A wheel cannot contain symbolic links, so each file is installed under its soname.
foreach(target lockd lockd-tls)
  install(PROGRAMS $<TARGET_FILE:${target}> DESTINATION lib RENAME $<TARGET_SONAME_FILE_NAME:${target}>)
endforeach()
