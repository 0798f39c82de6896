#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs SQL in the same transaction as the fencing token check. Prepare the database with sqlite.sql.
#   lockctl lock NAME -- sqlite.sh DATABASE SQL
set -eu
lock=${LOCKD_LOCK:?is set by lockctl lock} token=${LOCKD_TOKEN:?is set by lockctl lock}
# -bail: the remaining statements must not run if the token is refused.
exec sqlite3 -batch -bail "$1" '.timeout 5000' 'BEGIN IMMEDIATE' \
	"INSERT INTO fence VALUES ('${lock//\'/\'\'}', $token) ON CONFLICT (lock) DO UPDATE SET token = excluded.token" "$2" COMMIT
