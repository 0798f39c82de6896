# SPDX-License-Identifier: Apache-2.0
# Tests of lockd-redis against a real cluster. run.sh runs one of the Python files in this directory.
integration_test(run quick 120 NAME redis.basics NEEDS lockd-redis ARGS basics)
