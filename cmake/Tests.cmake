# SPDX-License-Identifier: Apache-2.0
# The functions that declare tests. docs/internals/DEVELOPING.md, "Declaring a test", describes the tiers and options.

# The approximate seconds of the slowest tests. CTest starts them first, also in a new build directory.
set(LOCKD_TEST_COSTS
  integration.python=200
  lint.go=190
  lint.style=180
  lint.shellcheck=170
  conformance.virtual_java=150
  gateways.tunnel_restarts=125
  conformance.virtual_python=120
  conformance.virtual_node=120
  sim.more_seeds=110
  gateways.tunnel_refusals=105
  sim.mutants=100
  docs.site=100
  docs.recipes=90
  integration.soak_options=80
  integration.lockctl_stopping=75
  gateways.tunnel_tokens=70
  web.failover=70
  web.api=20)

# lockd_test(NAME quick|full|search [WAITS|ALONE|COMPUTES|PREPARES fixture] [TIMED] [ON_CHANGE pathspec...]
#            [TIMEOUT seconds] [PROCESSORS n] [NEEDS target...] [LABELS label...] [ENVIRONMENT variable=value...]
#            [WORKING_DIRECTORY directory] COMMAND program argument...)
function(lockd_test name tier)
  cmake_parse_arguments(PARSE_ARGV 2 arg "WAITS;ALONE;COMPUTES;TIMED" "PREPARES;TIMEOUT;PROCESSORS;WORKING_DIRECTORY"
                        "ON_CHANGE;NEEDS;LABELS;ENVIRONMENT;COMMAND")
  if(NOT tier MATCHES "^(quick|full|search)$")
    message(FATAL_ERROR "The test ${name} has no tier: its second argument must be quick, full or search, "
                        "not '${tier}'. See \"Declaring a test\" in docs/internals/DEVELOPING.md.")
  endif()
  if(arg_PREPARES)
    set(arg_COMPUTES TRUE)
    set(arg_FIXTURES_SETUP ${arg_PREPARES})
  endif()
  set(wrong ${arg_UNPARSED_ARGUMENTS} ${arg_KEYWORDS_MISSING_VALUES})
  list(REMOVE_ITEM wrong ENVIRONMENT NEEDS) # These lists may be empty.
  if(wrong OR NOT arg_COMMAND)
    message(FATAL_ERROR "The test ${name} lacks a COMMAND, or has these unknown or incomplete arguments: '${wrong}'. "
                        "See cmake/Tests.cmake for the right ones.")
  elseif("${arg_WAITS};${arg_ALONE};${arg_COMPUTES}" MATCHES "TRUE.*TRUE")
    message(FATAL_ERROR "The test ${name} can have only one of WAITS, ALONE, COMPUTES and PREPARES.")
  elseif(arg_COMPUTES AND (arg_TIMED OR arg_TIMEOUT))
    message(FATAL_ERROR "The test ${name} only computes, so it can have neither TIMED nor TIMEOUT.")
  elseif(tier STREQUAL quick AND (arg_ALONE OR arg_PREPARES))
    message(FATAL_ERROR "The test ${name} has ALONE or PREPARES, which the quick tier does not support. Use full.")
  endif()

  list(APPEND arg_LABELS ${tier})
  foreach(option WAITS ALONE COMPUTES PREPARES TIMED)
    if(arg_${option})
      string(TOLOWER ${option} label)
      list(APPEND arg_LABELS ${label})
    endif()
  endforeach()
  set(kind deadlines)
  if(arg_COMPUTES)
    set(kind computes)
    set(arg_TIMEOUT 5400) # The test may get no CPU time until all tests with deadlines have finished.
  endif()
  set(arg_RUN_SERIAL ${arg_ALONE})
  if(arg_WAITS AND tier STREQUAL full AND name MATCHES "^(conformance|sdk)\\.")
    list(APPEND arg_LABELS packages)
  endif()
  if(LOCKD_SANITIZE AND DEFINED arg_TIMEOUT)
    math(EXPR arg_TIMEOUT "${arg_TIMEOUT} * 3")
  endif()
  set(arg_COST)
  if(";${LOCKD_TEST_COSTS}" MATCHES ";${name}=([0-9]+)")
    set(arg_COST ${CMAKE_MATCH_1})
  elseif(arg_WAITS AND arg_PROCESSORS)
    set(arg_COST 1000) # Otherwise, smaller tests would take each free slot, and these would all run at the end.
  endif()
  list(POP_FRONT arg_COMMAND program)
  if(TARGET ${program})
    set(program ${CMAKE_CROSSCOMPILING_EMULATOR} $<TARGET_FILE:${program}>)
  endif()
  list(PREPEND arg_COMMAND ${program})
  cmake_path(GET PROJECT_BINARY_DIR STEM preset)
  list(JOIN arg_ON_CHANGE " " paths)
  # The space before the paths keeps CMake from dropping an empty argument.
  add_test(NAME ${name} COMMAND_EXPAND_LISTS
           COMMAND ${PROJECT_SOURCE_DIR}/tests/harness/launch.sh ${preset}.${name} ${kind} " ${paths}" ${arg_COMMAND})
  set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77)
  foreach(property COST LABELS TIMEOUT PROCESSORS RUN_SERIAL FIXTURES_SETUP ENVIRONMENT WORKING_DIRECTORY)
    if(DEFINED arg_${property})
      set_property(TEST ${name} PROPERTY ${property} ${arg_${property}})
    endif()
  endforeach()
  set_property(GLOBAL APPEND PROPERTY LOCKD_DECLARED_TESTS ${name})

  if(tier STREQUAL quick)
    string(REGEX MATCHALL "<TARGET_FILE:[^>]+" files "${arg_COMMAND};${arg_ENVIRONMENT}")
    list(TRANSFORM files REPLACE "<TARGET_FILE:" "")
    set_property(GLOBAL APPEND PROPERTY LOCKD_QUICK_TARGETS ${arg_NEEDS} ${files})
  endif()
endfunction()

# integration_test(SCRIPT quick|full|search [NAME name] [ARGS argument...] [options of lockd_test()...])
# Runs SCRIPT.sh with the build directory as its first argument. The default name consists of the current directory's
# name and the script's name, as in web.api. The timeout only ends a test that hangs, so the default suits most scripts.
# ON_CHANGE includes the script.
function(integration_test script tier)
  cmake_parse_arguments(PARSE_ARGV 2 arg "WAITS;ALONE;TIMED" "NAME;PROCESSORS;TIMEOUT" "ARGS;NEEDS;ENVIRONMENT;ON_CHANGE")
  if(NOT arg_NAME)
    cmake_path(GET CMAKE_CURRENT_SOURCE_DIR FILENAME directory)
    cmake_path(GET script FILENAME name)
    set(arg_NAME ${directory}.${name})
  endif()
  set(options ${arg_UNPARSED_ARGUMENTS})
  foreach(option WAITS ALONE TIMED)
    if(arg_${option})
      list(APPEND options ${option})
    endif()
  endforeach()
  if(arg_PROCESSORS)
    list(APPEND options PROCESSORS ${arg_PROCESSORS})
  endif()
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 1200)
  endif()
  if(arg_ON_CHANGE)
    file(RELATIVE_PATH own_path ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${script}.sh)
    list(APPEND options ON_CHANGE ${own_path} ${arg_ON_CHANGE})
  endif()
  lockd_test(${arg_NAME} ${tier} ${options} TIMEOUT ${arg_TIMEOUT} LABELS integration
             ENVIRONMENT ${arg_ENVIRONMENT} NEEDS lockd lockctl ${arg_NEEDS}
             COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script}.sh ${PROJECT_BINARY_DIR} ${arg_ARGS})
endfunction()

# Stops the configuration if a test in or below the directory was added with add_test(), and therefore has no tier.
function(require_tiers directory)
  get_property(declared GLOBAL PROPERTY LOCKD_DECLARED_TESTS)
  get_property(tests DIRECTORY ${directory} PROPERTY TESTS)
  foreach(name ${tests})
    if(NOT name IN_LIST declared)
      message(FATAL_ERROR "The test ${name} in ${directory} has no tier: use lockd_test() instead of add_test(). "
                          "See \"Declaring a test\" in docs/internals/DEVELOPING.md.")
    endif()
  endforeach()
  get_property(subdirectories DIRECTORY ${directory} PROPERTY SUBDIRECTORIES)
  foreach(subdirectory ${subdirectories})
    require_tiers(${subdirectory})
  endforeach()
endfunction()
