#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# proxied_releases.sh BUILD SOURCE: the proxies of examples/election never deliver a release or a batch twice, because
# the second copy would report a lost lock. They pass a real loss on, also while a gateway is down.
examples=$(realpath "$2")/examples
. "$(dirname "$0")/election_examples.bash"
require nginx haproxy
cluster_begin "$(realpath "$1")" 0
cd "$folder" || exit 1
free_ports 4
gateway_port[1]=${ports[0]} gateway_port[2]=${ports[1]}

# These gateways record each POST, and then behave as its body says.
for i in 1 2; do
	python3 - "${gateway_port[$i]}" >>delivered 2>"gateway$i.log" <<'END' &
import http.server, sys, time

class Gateway(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_error(401)

    def do_POST(self):
        behaviour = self.rfile.read(int(self.headers["Content-Length"])).decode()
        print(self.path, flush=True)
        if behaviour == "slow":
            time.sleep(0.8)
            self.send_error(409)
        elif behaviour != "crash":
            self.send_error(int(behaviour))

http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Gateway).serve_forever()
END
	gateway_pid[$i]=$!
done
for i in 1 2; do eventually is_listening "${gateway_port[$i]}" || fail "gateway $i does not listen"; done

with_gateways haproxy-gateways.cfg | sed "s/bind :8080/bind 127.0.0.1:${ports[2]}/" >2.cfg
with_gateways haproxy.cfg | sed "/^listen service/,/^$/d; s/:7679$/:${ports[3]}/" >3.cfg
for i in 2 3; do
	LOCKD_BEARER_TOKEN=unused haproxy -db -n 200 -f $i.cfg >>haproxy.log 2>&1 &
	eventually is_listening "${ports[i]}" || fail "HAProxy does not listen: $(cat haproxy.log)"
done
nginx_start

post() { curl -s --noproxy '*' --max-time "$patience" -o /dev/null -w '%{http_code}' "$1" -d "$2"; }

for proxy in "$nginx_url" "http://127.0.0.1:${ports[2]}" "http://127.0.0.1:${ports[3]}"; do
	for path in /v1/lease/{release,batch}\?"${proxy##*:}"={crash,503,504,slow}; do
		post "$proxy$path" "${path##*=}" >/dev/null
		eventually grep -qxF "$path" delivered || fail "$path is not delivered"
	done
done
[ -z "$(sort delivered | uniq -d)" ] || fail "these requests were repeated: $(sort delivered | uniq -d)"
[ "$(post "$nginx_url/v1/lease/release" slow)" = 409 ] || fail "nginx does not wait for a slow release"

kill -KILL "${gateway_pid[1]}"
wait "${gateway_pid[1]}" 2>/dev/null
for proxy in "$nginx_url" "http://127.0.0.1:${ports[2]}"; do
	for _ in 1 2; do
		[ "$(post "$proxy/v1/lease/release" 409)" = 409 ] || fail "$proxy hides a loss while a gateway is down"
	done
done
echo ok
