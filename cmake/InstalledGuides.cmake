# SPDX-License-Identifier: Apache-2.0
# Adapts the relative links of the guides to their installed layout, which differs from that of the source tree.
#
#   cmake -DSOURCE=ROOT -DOUTPUT=DIRECTORY "-DFILES=FILE;..." -P InstalledGuides.cmake
#
# FILES lists all files of share/doc/lockd by their paths in the source tree. The script writes the Markdown files among
# them to OUTPUT. If it is included instead, it only defines its functions.
cmake_policy(VERSION 4.4)

# Returns the path of a source file under share/doc/lockd.
function(installed_path file result)
  if(file MATCHES "^(docs|examples)/(.*)")
    set(file ${CMAKE_MATCH_2})
  endif()
  set(${result} ${file} PARENT_SCOPE)
endfunction()

# Returns the replacement for a link in `guide`. A link to an installed file or directory stays a link. A link to a man
# page becomes the page's name, and any other link becomes a path in the source tree.
function(adapt_link guide text target anchor result)
  cmake_path(GET guide PARENT_PATH directory)
  cmake_path(SET file NORMALIZE "./${directory}/${target}")
  string(FIND ";${FILES}" ";${file}/" directory_position)

  if(target STREQUAL "" OR NOT EXISTS "${SOURCE}/${file}") # an anchor, a URL, or code such as f[i](x)
    set(link "[${text}](${target}${anchor})")
  elseif(file IN_LIST FILES OR directory_position GREATER_EQUAL 0)
    installed_path(${guide} from)
    installed_path(${file} to)
    cmake_path(GET from PARENT_PATH from)
    file(RELATIVE_PATH target "/${from}" "/${to}")
    set(link "[${text}](${target}${anchor})")
  elseif(file MATCHES "\\.scd$")
    set(link "${text}")
  elseif(text STREQUAL file OR text STREQUAL "`${file}`")
    set(link "`${file}` in the source tree")
  else()
    set(link "${text} (`${file}` in the source tree)")
  endif()
  set(${result} "${link}" PARENT_SCOPE)
endfunction()

function(adapt_guide guide)
  file(READ "${SOURCE}/${guide}" remaining)
  set(adapted "")
  while(remaining MATCHES "\\[([^][]*)\\]\\(([^)#]*)([^)]*)\\)")
    set(match "${CMAKE_MATCH_0}")
    adapt_link(${guide} "${CMAKE_MATCH_1}" "${CMAKE_MATCH_2}" "${CMAKE_MATCH_3}" link)
    string(FIND "${remaining}" "${match}" begin)
    string(LENGTH "${match}" length)
    math(EXPR end "${begin} + ${length}")
    string(SUBSTRING "${remaining}" 0 ${begin} before)
    string(SUBSTRING "${remaining}" ${end} -1 remaining)
    string(APPEND adapted "${before}${link}")
  endwhile()
  installed_path(${guide} path)
  file(WRITE "${OUTPUT}/${path}" "${adapted}${remaining}")
endfunction()

if(CMAKE_SCRIPT_MODE_FILE)
  foreach(file ${FILES})
    if(file MATCHES "\\.md$")
      adapt_guide(${file})
    endif()
  endforeach()
endif()
