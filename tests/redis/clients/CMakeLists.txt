# SPDX-License-Identifier: Apache-2.0
# Unmodified Redis lock libraries against lockd-redis and redis-server. scripts/search.sh runs gitea.sh.
integration_test(run full NAME redis.clients.libraries ARGS libraries)
integration_test(run full NAME redis.clients.counter ARGS counter)
integration_test(run full NAME redis.clients.manual WAITS TIMED ARGS manual)
integration_test(comparison full NAME redis.clients.comparison WAITS)
if(NOT LOCKD_SANITIZE) # Python cannot load a library with sanitizers.
  integration_test(run full NAME docs.switch ARGS switch)
endif()
