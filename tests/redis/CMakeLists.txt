# SPDX-License-Identifier: Apache-2.0
# Tests of lockd-redis against a real cluster. run.sh runs one of the Python files in this directory.
integration_test(run quick NAME redis.basics NEEDS lockd-redis ARGS basics)
foreach(name commands scripts connections security groups differential idioms pipelining linearizability)
  integration_test(run full NAME redis.${name} ARGS ${name})
endforeach()
foreach(name outages releases)
  integration_test(run full WAITS NAME redis.${name} ARGS ${name})
endforeach()
if(NOT LOCKD_SANITIZE) # Python cannot load a library with sanitizers.
  integration_test(run full NAME redis.native ARGS native)
endif()
add_subdirectory(clients)
