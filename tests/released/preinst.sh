#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# preinst.sh BUILD: of the configurations that the latest release accepts, the Debian packages' preinst refuses the same
# ones as --check-config. All three accept the line that preinst names. The test has its own /etc and /var/lib.
. "$(dirname "$0")/release.bash"
if [ -z "${PREINST_ISOLATED:-}" ]; then
	isolate=(unshare --map-root-user --mount --net --uts)
	"${isolate[@]}" true || skip "cannot create namespaces"
	PREINST_ISOLATED=1 exec "${isolate[@]}" "$0" "$@"
fi
cluster_begin "$(realpath "$1")" 0
use_programs
cd "$folder" || exit 1
source=$released/../..
declare -A programs=([lockd]=lockd/lockd [lockd-web]=web/lockd-web [lockd-redis]=gateways/redis/lockd-redis)
conf=/etc/lockd/lockd.conf units=/etc/systemd/system data=/var/lib/lockd

mkdir -p "etc${units#/etc}"
cp -a /etc/{alternatives,ld.so.cache,passwd,group} etc
echo 'hosts: files' >etc/nsswitch.conf
echo 'multi on' >etc/host.conf
printf '%s\n' '127.0.0.1 localhost' '127.0.1.1 own mixed' '::1 own6' '10.0.0.1 n1 mixed 127.example' >etc/hosts
mount --bind etc /etc && mount -t tmpfs tmpfs /var/lib && hostname lockd-1 || skip "cannot mount a private /etc"
for service in "${!programs[@]}"; do
	[ "$service" = lockd ] && template=lockd || template=gateway
	sed "s|@sysconfdir@|/etc|; s|@s\?bindir@|/usr/bin|; s|@unit@|$service|g" "$source/systemd/$template.service.in" \
		>"$units/$service.service"
done
expect_exit 0 old_lockctl setup hosts n1
expect_exit 0 old_lockctl setup user app
host=$folder/lockd-certs/hosts/n1
unpack node1

# given SERVICE: begins a case. $variables and $flags repeat what it puts into drop-ins.
given() {
	service=$1 variables=() flags=()
	rm -rf /etc/{lockd,default,credstore} "$units"/*.d "${data:?}"
	mkdir /etc/{lockd,default,credstore} "$units/$service.service.d"
	cp "$source/systemd/lockd.conf" $conf
	cp -a node1 $data
	touch "/etc/default/$service"
}
node() { given lockd && printf '%b\n' "$@" >$conf; }
gateway() { given "$1" && printf '%b\n' "${@:2}" >"/etc/default/$1"; }
drop_in() { printf '%b\n' '[Service]' "${@:2}" >"$units/$service.service.d/$1.conf"; }
credentials() { for name; do cp "$host/node/$name" "/etc/credstore/lockd.$name"; done; }

# check BUILD: without capabilities, the modes of the files apply as for a gateway's account.
check() (
	unset LOCKD_ENDPOINTS HOME XDG_CONFIG_HOME
	set -af
	OPTIONS="--config $conf"
	[ "$service" = lockd ] || OPTIONS=''
	# shellcheck source=/dev/null
	. <(tr -d '\r' <"/etc/default/$service")
	# shellcheck disable=SC2086 # It is a list.
	LD_LIBRARY_PATH=$1/client-lib setpriv --bounding-set=-all env "${variables[@]}" "$1/${programs[$service]}" \
		--check-config $OPTIONS "${flags[@]}"
)
preinst() { DPKG_MAINTSCRIPT_PACKAGE=$service sh "$source/debian/$service.preinst" "$@"; }

accepted() {
	echo "line ${BASH_LINENO[-2]}"
	expect_exit 0 check "$old"
	expect_exit 0 check "$bin"
	expect_exit 0 preinst upgrade "$latest_release"
	[ ! -s err ] || fail "preinst prints $(<err)"
}

is_refused() {
	echo "line ${BASH_LINENO[-2]}"
	expect_exit 0 check "$old"
	expect_exit 64 check "$bin"
	expect_exit 0 preinst install
	expect_exit 1 preinst upgrade "$latest_release"
}

# refused LINE: preinst names this line and its file.
refused() {
	is_refused
	expect_text err "^    $1\$"
	grep -qF "\`$1\`" "$source/CHANGELOG.md" || fail "the changelog does not list $1"
	echo "$1" >>"$(grep -oP '/etc/\S+(?=:$)' err)"
	accepted
}

peers=('peer = 1 127.0.0.1:7601 127.0.0.1:7600' 'peer = 2 10.0.0.2:7601 10.0.0.2:7600')
files=("tls-ca = $host/node/ca.crt" "tls-cert = $host/node/node.crt" "tls-key = $host/node/node.key")
off='tls = off' socket='listen-local = /run/lockd/socket'

echo "Addresses"
given lockd && accepted
for address in 127.8.0.1 localhost own own6 '[::1]' '[0:0::1]'; do
	node "listen-client = $address:7600" && accepted
done
for address in 0.0.0.0 '*' '[::]' '[fd00::1]' 10.0.0.1 n1 mixed 127.example unknown; do
	node "listen-peer = $address:7601" && refused "$off"
done
node "${peers[@]}" && accepted
node "${peers[@]}" 'node = 2' && refused "$off"
node "${peers[@]}" 'node = ordinal' && refused "$off"
node "${peers[@]}" 'node = 2' 'listen-peer = own:7601' && refused "$off"
node "${peers[@]}" 'node = 2' 'listen-peer = own:7601' 'listen-client = own:7600' && accepted
node 'listen-metrics = 0.0.0.0:7602' && accepted

echo "Syntax"
node '\xef\xbb\xbflisten-client:0.0.0.0:7600\r' '# tls = off\r' ' ; tls = off' && refused "$off"
node '\xef\xbb\xbf \ttls\t:  off # for now\r' 'listen-client=0.0.0.0:7600' && accepted
node 'peer =\t1   own:7601\t[::1]:7600 ; not 10.0.0.1:7600\r' && accepted

echo "Drop-ins"
node && drop_in a 'Environment="LOCKD_CONF_PEER=2 own:1 own:2,1 n1:7601 n1:7600" A=b' &&
	variables=('LOCKD_CONF_PEER=2 own:1 own:2,1 n1:7601 n1:7600') && refused "$off"
node 'listen-peer = n1:7601' && drop_in a 'Environment=A=b \\\r' '  LOCKD_CONF_TLS=off\r' &&
	variables=(LOCKD_CONF_TLS=off) && accepted
node 'listen-peer = n1:7601' && drop_in a 'Environment=LOCKD_CONF_TLS=off' && drop_in b 'Environment=' && refused "$off"
node 'listen-peer = n1:7601' && drop_in a '#Environment=LOCKD_CONF_TLS=off' && refused "$off"
node && drop_in a 'EnvironmentFile=-/etc/missing' 'EnvironmentFile=/etc/default/lockd' &&
	echo "LOCKD_CONF_LISTEN_CLIENT='*:7600'" >/etc/default/lockd && refused "$off"
node "${peers[@]}" && drop_in a ExecStart= "ExecStart=/usr/bin/lockd --config=$conf --node 2" && flags=(--node 2) &&
	refused "$off"
# shellcheck disable=SC2016 # systemd expands the variable.
node 'listen-peer = n1:7601' && drop_in a Environment=MODE=off ExecStart= \
	"ExecStart=/usr/bin/lockd --config $conf"' --tls=${MODE}' && flags=(--tls off) && accepted

echo "TLS files"
node "${files[@]}" && refused "$off"
node "${files[@]}" && rm -r $data && accepted
node "${files[@]}" && touch $data/tls-required && accepted
node "${files[@]}" "data = $folder/node1" && rm -r $data && refused "$off"
node "${files[0]}" && rm -r $data && refused "$off"
node && credentials ca.crt node.crt node.key && refused "$off"
node && credentials ca.crl && accepted
node "${files[@]}" 'tls = dial' 'listen-peer = n1:7601' && accepted
node 'tls = require' && credentials ca.crt node.crt node.key && refused "$socket"
node "${files[@]}" 'tls = require' && touch $data/tls-required && accepted
node "${files[@]}" 'tls = require' 'listen-local = off' && accepted
given lockd && cp "$host"/node/* /etc/lockd && credentials node.key && accepted

(umask 077 && printf '%s\r\n' '# user = bob 0123456789abcdef' 'visitor: ann 0123456789abcdef # no files' >users)
for kind in web redis; do
	echo "lockd-$kind"
	name=lockd-$kind from=$host/$kind
	tls="--tls-ca $from/ca.crt --tls-cert $from/gateway-client.crt --tls-key $from/gateway.key"
	given $name && accepted
	given $name && cp -r "$from" /etc/lockd && cp "$from/options" /etc/default/$name && accepted
	gateway $name 'OPTIONS="--listen *:7000 --open"' && accepted
	gateway $name "OPTIONS='--users $folder/users --listen [::1]:7000 --listen-metrics *:7001'" && accepted
	gateway $name "OPTIONS=\"--users $folder/users --listen *:7000\"\r" '#LOCKD_ALLOW_PLAINTEXT=1' &&
		refused LOCKD_ALLOW_PLAINTEXT=1
	gateway $name "OPTIONS=\"--visitors=$folder/users \\\\" '  --listen=n1:7000"' LOCKD_ALLOW_PLAINTEXT=0 &&
		refused LOCKD_ALLOW_PLAINTEXT=1
	gateway $name "OPTIONS=\"--listen 0.0.0.0:7000" "--user $folder/users\"" && refused LOCKD_ALLOW_PLAINTEXT=1
	gateway $name "OPTIONS=\"$tls --open\"" && accepted
	gateway $name "OPTIONS=\"$tls --users $folder/users\"" && is_refused
	expect_text err "$folder/users:2 "
	! grep 0123456789abcdef err || fail "preinst prints a bearer token"
done

echo "A certificate for the nodes"
local=LOCKD_REDIS_ANONYMOUS=local
printf '%s\n' "tls-ca = $from/ca.crt" "tls-cert = $from/gateway-client.crt" "tls-key = $from/gateway.key" >lockctl.conf
client_file() { install -m "$1" lockctl.conf /etc/lockd; }
gateway lockd-web "OPTIONS=\"$tls\"" && accepted
gateway lockd-redis "OPTIONS=\"$tls\"" && refused $local
gateway lockd-redis "LOCKD_TLS_"{"CA=$from/ca.crt","CERT=$from/gateway-client.crt","KEY=$from/gateway.key"} &&
	refused $local
given lockd-redis && client_file 644 && refused $local
gateway lockd-redis LOCKD_ENDPOINTS=n1 && client_file 000 && accepted
gateway lockd-redis LOCKD_TLS_CA=off && client_file 644 && accepted
echo ok
