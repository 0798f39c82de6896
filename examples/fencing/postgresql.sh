#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs SQL in the same transaction as the fencing token check. Prepare the database with postgresql.sql, and select it
# with PGHOST, PGDATABASE and so on.
#   lockctl lock NAME -- postgresql.sh SQL
set -eu
# `\;` sends all statements in one message, so the server never waits for a client that freezes mid-transaction.
exec psql -X -q -A -t -v ON_ERROR_STOP=1 -v lock="${LOCKD_LOCK:?is set by lockctl lock}" -v token="${LOCKD_TOKEN:?is set by lockctl lock}" <<sql
BEGIN \; CALL fence_admit(:'lock', :'token') \; $1 \; COMMIT;
sql
