#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Include direction = dependency direction = folder order. For each room: what its files may include
# between quotes or as <lockd/…>, <raft/…>, and which system headers are forbidden.
set -u
. "$(dirname "$0")/../harness/unknown_commands.bash"
root=${1:?usage: includes.sh ROOT}
here=$(cd "$(dirname "$0")" && pwd)
cd "$root" || exit 1
failed=0

# check FOLDER ALLOWED_PROJECT FORBIDDEN_SYSTEM   (extended regular expressions)
check() {
	[ -d "$1" ] || { echo "$1: no such directory"; failed=1; return; }
	grep -rE --include='*.c' --include='*.h' '^[[:space:]]*#[[:space:]]*include' "$1" |
		awk -v allowed="^[\"<]($2)" -v forbidden="${3:+^<($3)}" '
			{
				file = $0; sub(/:.*/, "", file)
				what = $0; sub(/^[^"<]*/, "", what); sub(/[">][^">]*$/, "", what)
				ours = what ~ /^".*\// || what ~ /^<(lockd|raft)\//
				if (what ~ /\.\.\// || (ours ? what !~ allowed : forbidden != "" && what ~ forbidden)) {
					print file ": must not include " what
					bad = 1
				}
			}
			END { exit bad }' || failed=1
}

io='nng|sqlite3|pthread|unistd|fcntl|sys/(socket|stat|file|epoll|time|random)|systemd|time\.h'
check api        'api/|lockd/status\.h'                                       "$io|stdio"
check raft       'raft/'                                                      "$io|stdio|stdlib|bsd|protobuf-c|xxhash|assert"
# The shared code includes no program's files. Only the views call the library.
check common     'api/|common/|raft/raft\.h|lockd/(lockd|admin|groups)\.h'     'nng|sqlite3|systemd|protobuf-c|openssl'
check common/discovery 'api/settings\.h|common/(discovery/|system/clock\.h)|lockd/lockd\.h' 'jansson'
check tls        'api/(buffer|replaced_ca|text)\.h|tls/'                                   'nng|sqlite3|protobuf-c|sys/socket'
check lockd/state 'api/|lockd/state/|lockd/status\.h'                         "$io"
check lockd/node 'api/|common/system/latency\.h|raft/|lockd/state/|lockd/node/|lockd/status\.h'        "$io"
common='common/(discovery|log|net|system|text)/'
# The floors above the replica: each includes what stands below it.
check lockd/store   'api/|raft/raft\.h|lockd/(state|node|store)/|lockd/status\.h'                  'nng|systemd'
check lockd/io      "api/|$common|tls/tls\.h|raft/raft\.h|lockd/(state|node|store|io)/|lockd/status\.h"               'sqlite3'
check lockd/peers   "api/|$common|tls/tls\.h|raft/raft\.h|lockd/(state|node|store|io|peers)/|lockd/status\.h"         'sqlite3'
check lockd/offline "api/|$common|raft/raft\.h|lockd/(state|node|store|io|peers|offline)/|lockd/status\.h" 'nng'
check lockd/server  "api/|$common|common/metrics/|tls/(tls|expiry_warning)\.h|raft/raft\.h|lockd/(state|node|store|io|peers|server)/|lockd/status\.h"  'sqlite3'
check client-lib 'api/|common/(discovery/|net/tcp_options\.h)|tls/tls\.h|client-lib/|lockd/(lockd|direct|hold|run|watch|admin|fence|groups|lease|status)\.h'  'nng|sqlite3|openssl'
check cli        'api/(duration|limits|replaced_ca|settings)\.h|common/|cli/|tls/(pem|tls)\.h|lockd/(lockd|admin|fence|groups|lease|status)\.h'                         'nng|sqlite3|protobuf-c'
gateway='api/(buffer|limits|log_quote|permits|settings|share|text)\.h|common/|gateways/base/'
gateway+='|lockd/(lockd|admin|fence|groups|lease|status|watch)\.h'
check gateways/base "$gateway|tls/(tls|expiry_warning|rwlock|summary)\.h" 'nng|sqlite3|protobuf-c|lua|openssl'
tunnel='api/(arena|client\.pb-c|command\.pb-c|frame|websocket)\.h|tls/tls\.h'
check gateways/http "$gateway|$tunnel|tls/system_paths\.h|gateways/http/" 'nng|sqlite3|protobuf-c|lua'
check gateways/redis "$gateway|gateways/redis/" 'nng|sqlite3|protobuf-c|microhttpd'
check examples   'lockd/(lockd|admin|fence|lease|status)\.h'                              'nng|sqlite3|protobuf-c'

# The layers within a component. The subcommands in cli/cert are above cli/setup, because they update its files.
# client.h has the members of all layers above the transport.
grep -rE --include='*.[ch]' '^[[:space:]]*#[[:space:]]*include[[:space:]]*"' lockd/node client-lib/src cli gateways |
	sed -E 's/:[^"]*"([^"]*)".*/ \1/' |
	grep -vE ' lockd/node/node\.h$|\.c lockd/node/replica\.h$' |
	grep -vE '^client-lib/src/(rpc|session|read|admin)/.*\.c client-lib/src/client\.h$' |
	grep -vE '^cli/cert/(main|cert_[a-z_]+)\.c cli/setup/' |
	awk -f "$here/layers.awk" | awk '{print $1 ": the layer order forbids including " $2} END {exit NR > 0}'
[ "${PIPESTATUS[*]: -2}" = '0 0' ] || failed=1

# main sets up what the floors provide; it touches neither transport nor storage itself.
for file in lockd/*.c lockd/*.h; do
	[ -e "$file" ] || continue
	if grep -HnE '#[[:space:]]*include[[:space:]]*<(nng|sqlite3)' "$file"; then
		echo "$file: must not include nng or SQLite directly"
		failed=1
	fi
done
exit $failed
