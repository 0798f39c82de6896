# SPDX-License-Identifier: Apache-2.0
# Sourced by matrix.sh: the network, the nodes, the gateways and the balancers. Machine M has the address 10.0.0.M.
#
#   1, 2, 3   the nodes                       8     holders that reach only the balancers
#   4, 5      lockd-web and lockd-redis       9     the other holders
#   6         HAProxy and nginx               100   the test itself, and the idle clients
# shellcheck disable=SC2034,SC2154 # The variables are shared with matrix.sh and the harness.
manual=$prefix/share/doc/lockd
lockctl=$prefix/bin/lockctl
python=(/usr/bin/python3 -B) # Debian installs redis-py only for this interpreter.
PATH=$PATH:/usr/sbin
secured_rule_options=() # The previous release lacks them, and no rule here has a prefix.
declare -A pids # the processes of each node and gateway machine

machines_start() {
	local tool machine
	for tool in nft haproxy nginx curl "${python[0]}"; do require "$tool"; done
	unset "${!LOCKD_TLS_@}" {http,https}_proxy {HTTP,HTTPS}_PROXY
	export LOCKD_ENDPOINTS=10.0.0.1,10.0.0.2,10.0.0.3
	network_start
	secured_write_files 10.0.0.{1,2,3}
	expect_exit 0 "$lockctl" setup hosts --also 10.0.0.4,10.0.0.5,10.0.0.6 --dir "$ca_directory"
	for machine in 1 2 3; do start_node $machine; done
	secured_set_rules env
	LOCKD_BEARER_TOKEN=$(<"$ca_directory/users/app/token")
	export LOCKD_BEARER_TOKEN GATEWAY_CA_FILE=$ca_directory/ca.crt
	for machine in 4 5; do start_gateways $machine; done
	start_balancers
	eventually is_distant || fail "the holders are not $distance_ms ms away"
	[ "$crowd" -eq 0 ] || "${python[@]}" "$here/crowd.py" "$crowd" 10.0.0.{1,2,3} 2>crowd.log &
}

require() { command -v "$1" >/dev/null || { echo "skipped: $1 is not installed"; exit 77; }; }

network_start() {
	local machine
	ip link set lo up && ip link add br0 up type bridge && ip address add 10.0.0.100/24 dev br0 || fail "no bridge"
	for machine in 1 2 3 4 5 6 8 9; do add_site $machine || fail "cannot add machine $machine"; done
	nft -f - <<-END || { echo "skipped: nftables cannot filter a bridge"; exit 77; }
		table bridge topology { chain forward { type filter hook forward priority 0
			iifname site8 ip daddr != 10.0.0.6 drop
		}; }
	END
	[ "$distance_ms" -gt 0 ] || return 0
	ip -batch - <<-END || fail "cannot add the TAP devices"
		link add br1 up type bridge
		tuntap add near mode tap
		tuntap add far mode tap
		link set near master br0 up
		link set far master br1 up
		link set site8 master br1
		link set site9 master br1
	END
	nice -n -10 "${python[@]}" "$here/delay.py" near far "$distance_ms" 2>delay.log &
}

is_distant() {
	in_site 9 curl -fsS -m 5 -o /dev/null -w '%{time_connect}' http://10.0.0.1:7602/readyz |
		awk -v ms="$distance_ms" '{ far = $1 > 0 && $1 * 1000 >= ms } END { exit !far }'
}

start_node() {
	spawn_in_site "$1" "$prefix/sbin/lockd" --config "${node_config[$1]}" --data "node$1" --reserve-mib 0 \
		--listen-metrics 0.0.0.0:7602 >>"node$1.log" 2>&1
	pids[$1]=$!
	eventually is_listening "10.0.0.$1" 7600 || fail "node $1 does not start"
}

has_tunnels() { "$clients/bin/lockd-web" --help | grep -q -- --tunnels; }

# The gateways of machines 4 and 5 use the files that `lockctl setup` has written for the hosts 1 and 2.
start_gateways() {
	local host=10.0.0.$(($1 - 3)) kind files options
	pids[$1]=''
	for kind in web redis; do
		files=$ca_directory/hosts/$host/$kind
		# shellcheck disable=SC1091,SC2153 # The generated file sets OPTIONS.
		read -ra options < <(. "$files/options" && echo "--endpoints $LOCKD_ENDPOINTS ${OPTIONS/$host:7379/10.0.0.$1:7379}")
		[ $kind = web ] && has_tunnels && options+=(--tunnels)
		LOCKD_WEB_DRAIN=$(sed -n 's/^LOCKD_WEB_DRAIN=//p' "$files/options") \
			spawn_in_site "$1" "$clients/bin/lockd-$kind" "${options[@]/#\/etc\/lockd\/$kind/$files}" >>"$kind$1.log" 2>&1
		pids[$1]+=" $!"
	done
	eventually is_listening "10.0.0.$1" 7680 && eventually is_listening "10.0.0.$1" 7379 ||
		fail "the gateways of machine $1 do not start"
}

# code_block FILE TEXT: prints the first code block of a page of the manual that contains TEXT.
code_block() {
	awk -v text="$2" '/^```/ { if (inside && index(block, text)) { printf "%s", block; found = 1; exit }
		inside = !inside; block = ""; next } { block = block $0 "\n" } END { exit !found }' "$manual/$1"
}

# The configurations differ from the installed ones only in the gateways' addresses, nginx's port and TLS.
start_balancers() {
	local files=$ca_directory/hosts/10.0.0.1/web
	local addresses='s/10.0.0.1:7680/10.0.0.4:7680/; s/10.0.0.2:7680/10.0.0.5:7680/'
	cat "$files"/gateway.{crt,key} >balancer.pem
	printf 'global\n nbthread 1\n maxconn 2000\n' >global.cfg
	code_block OPERATIONS.md 'listen lockd' >nodes.cfg || fail "OPERATIONS.md has no configuration for HAProxy"
	sed -E "$addresses; s|^ *bind .*|& ssl crt balancer.pem|; s|^ *server .*|& ssl ca-file $GATEWAY_CA_FILE|" \
		"$manual/election/haproxy-gateways.cfg" >gateways.cfg
	spawn_in_site 6 haproxy -db -f global.cfg -f nodes.cfg -f gateways.cfg >haproxy.log 2>&1
	cat >nginx.conf <<-END
		daemon off; user root; pid nginx.pid; events { worker_connections 2000; }
		http {
			access_log off; ssl_certificate balancer.pem; ssl_certificate_key balancer.pem;
			$(printf '%s_temp_path nginx-temp; ' client_body proxy fastcgi uwsgi scgi)
			$(sed "$addresses; s|listen 8080|listen 8081 ssl|; s|http://|https://|" "$manual/election/nginx.conf")
		}
	END
	spawn_in_site 6 nginx -p "$folder" -c nginx.conf -e stderr >nginx.log 2>&1
	eventually is_listening 10.0.0.6 8080 && eventually is_listening 10.0.0.6 8081 || fail "the balancers do not start"
}

# connections MACHINE FILTER…: prints the local and the remote address of the connections that match a filter of ss(8).
connections() { in_site "$1" ss -Htn state established "${@:2}" | sed -E 's/\[::ffff:|\]//g' | awk '{print $3, $4}'; }

cluster_is_ready() {
	local machine
	for machine in 1 2 3; do
		[ "$(connections $machine dst 10.0.0.100 | wc -l)" -ge "$crowd" ] || return
	done
	as_admin "$lockctl" health && curl -fsS -m 2 --cacert "$GATEWAY_CA_FILE" --fail-early https://10.0.0.{4,5}:7680/readyz
}
