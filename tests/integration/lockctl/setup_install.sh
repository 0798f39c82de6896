#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# setup_install.sh BUILD: what `lockctl setup install` refuses, repairs and leaves alone, on a host with systemd.
# shellcheck source=tests/integration/harness/systemd_hosts.bash
. "$(dirname "$0")/../harness/systemd_hosts.bash"
hosts_begin "$(realpath "$1")"
folder=$work lockctl=$(realpath "$1")/cli/lockctl tests=$(realpath "$(dirname "$0")/../..")
cd "$work/shared" || exit 1
own=lockd-certs/hosts/10.0.0.1

# installs STATUS [DIRECTORY [OPTION]]: copies the host's directory over the previous copy, as scp does.
installs() {
	cp -r "${2:-lockd-certs}/hosts/10.0.0.1" . || fail "no directory"
	expect_exit "$1" here 1 lockctl setup install /shared/10.0.0.1 "${@:3}"
}
installed() { here 1 sh -c 'find /etc/lockd /etc/credstore /etc/default/lockd* -type f -exec sha256sum {} + | sort'; }

# refuses PATTERN [DIRECTORY]
refuses() {
	local before
	before=$(installed)
	installs 64 "${@:2}"
	expect_text "$work/err" "$1"
	[ "$(installed)" = "$before" ] || fail "a refused installation has changed files"
}
ctl() { expect_exit 0 "$lockctl" "$@"; }
on() { expect_exit 0 here 1 "$@"; }
section() { echo "$SECONDS s: $*"; }

host_create 1
host_boot 1
host_await 1

section "A service that cannot start"
ctl setup hosts 10.0.0.1
ctl setup user app
on systemd-run --unit squatter python3 -m http.server 7379
eventually here 1 bash -c ': </dev/tcp/127.0.0.1/7379' || fail "the port is not taken"
installs 70
expect_text "$work/err" "lockd-redis has not started; see 'journalctl -u lockd-redis'"
on systemctl stop squatter
installs 0

section "The wrong directory, or the wrong user"
ctl setup hosts 10.0.0.1 --dir other
refuses 'lockd.node.key is another key|is another key whose certificate is not revoked' other
ctl setup hosts 2=10.0.0.1 --dir renumbered
refuses "this host runs node:1, but .* is for node:2.*'lockctl setup hosts 1=HOST'" renumbered
expect_exit 64 here 1 lockctl setup install /root
expect_text "$work/err" "give a copy of one host's directory"
expect_exit 77 here 1 setpriv --reuid 65534 lockctl setup install /shared/10.0.0.1
expect_exit 77 here 1 setpriv --reuid 65534 lockctl setup export /tmp/export

section "An older copy"
cp -a lockd-certs older
echo 'subject = app pay:*' >lockd-certs/workloads
ctl setup user app
installs 0
refuses ' cluster workloads ' older
on lockctl setup export /shared/with-workloads
ctl setup merge with-workloads --dir older
installs 0 older
on grep -qxF 'subject = app pay:*' /etc/lockd/web/users
rm -r older with-workloads
cp -a lockd-certs older
cp other/ca.crt lockd-certs/company.crt
ctl setup hosts
installs 0
expect_text "$work/out" 'lockd-web has changed.* next restart'
refuses ' cluster company.crt ' older
PYTHONPATH=$tests/conformance python3 -B -c 'from identities import *; print(key_set(SigningKey(".")))' >lockd-certs/ci.json
echo 'issuer = ci https://ci.test ci.json' >>lockd-certs/workloads
ctl setup hosts
installs 0
on systemctl restart lockd-web lockd-redis
on lockctl setup export /shared/with-issuer
ctl setup merge with-issuer --dir rebuilt
for file in company.crt ci.json options users; do
	cmp {lockd-certs,rebuilt}/hosts/10.0.0.1/web/$file || fail "the export lacks $file"
done
rm lockd-certs/{company.crt,workloads}
ctl setup hosts
installs 0
on lockctl setup export /shared/without-issuer
ctl setup merge without-issuer
! grep -E 'company|^issuer' $own/web/{options,users} || fail "the export has restored a removed file"
rm -r older rebuilt with{,out}-issuer
cp -a lockd-certs older
ctl cert revoke user:admin
installs 0
refuses 'would undo the revocation of 1 certificate' older
expect_text "$work/err" ' user:admin revoked '
rm -r older && cp -a lockd-certs older
ctl setup user ci
installs 0
refuses 'would drop the user ci, who is not revoked' older
# The release 0.4.0 records no history, so the contents must suffice.
on rm /etc/lockd/setup-history
refuses 'would drop the user ci' older
installs 0 older --force
installs 0
rm -r older && cp -a lockd-certs older
ctl setup hosts --with metrics
installs 0
refuses ' cluster metrics on$' older
ctl setup user ci --without token
installs 0
[ -z "$(here 1 find /etc/lockd /shared/10.0.0.1 -name 'user-ci.*')" ] || fail "the key of a user without a token stays"

section "Files that a service rejects"
before=$(installed)
cp $own/node/lockd.conf good.conf && cp $own/web/options good.options
echo 'listen-metric = 0.0.0.0:7602' >>$own/node/lockd.conf
sed -i 's/--listen /--lisp /' $own/web/options
installs 70
expect_text "$work/err" '^lockd: /shared/10.0.0.1/node/lockd.conf:[0-9]+: .*listen-metric'
expect_text "$work/err" 'lockd-web rejects its files, so they were not installed'
expect_text "$work/out" '^lockd-redis +enabled and reloaded'
[ "$(installed)" = "$before" ] || fail "a rejected file was installed"
mv good.conf $own/node/lockd.conf && mv good.options $own/web/options
on sh -c 'echo "tls-cr = x" >>/etc/lockd/lockd.conf'
installs 70
expect_text "$work/err" '^lockd: /etc/lockd/lockd.conf:[0-9]+: .*tls-cr'
on sed -i '$d' /etc/lockd/lockd.conf

section "Windows line ends, and stray files"
find lockd-certs -type f -not -path '*/.written/*' -exec sed -i 's/$/\r/' {} +
sed -i '1s/^/\xef\xbb\xbf/' $own/redis/options lockd-certs/history
mkdir $own/web/notes
on sed -i 's/$/\r/' /etc/default/lockd-web
installs 0
[ "$(installed)" = "$before" ] || fail "the line ends have changed the installed files"
on systemctl restart lockd lockd-web lockd-redis
ctl setup user report
[ ! -s "$work/err" ] || fail "line ends count as an edit: $(cat "$work/err")"
installs 0

section "A withheld CRL"
on sh -c 'echo "# copied by hand" >>/etc/lockd/ca.crl'
ctl cert revoke user:report
installs 70
expect_text "$work/err" '/etc/lockd/ca.crl was edited and lacks a revocation'
on rm /etc/lockd/ca.crl.new
installs 70
on rm /etc/lockd/ca.crl
installs 0

section "An edited user file"
# status_for TOKEN
status_for() { here 1 curl -s -o /dev/null -w '%{http_code}' --cacert /etc/lockd/ca.crt -H "Authorization: Bearer $1" \
	https://10.0.0.1:7680/v1/visitor; }
is_accepted() { [ "$(status_for "$1")" = 200 ]; }
is_refused() { [ "$(status_for "$1")" = 401 ]; }
ctl setup user gone
installs 0
token=$(tr -d '\r' <lockd-certs/users/app/token)
eventually is_accepted "$token" || fail "the bearer token does not work"
on sh -c 'echo "# a note" >>/etc/lockd/web/users'
echo '# another note' >>$own/redis/users
for user in gone app; do expect_exit 70 "$lockctl" cert revoke user:$user; done
expect_exit 70 "$lockctl" setup user app
installs 70
expect_text "$work/err" '/etc/lockd/web/users was edited, but the lines with revoked bearer tokens were removed'
expect_text "$work/err" 'the original of .*/redis/users was edited in the CA directory'
eventually is_refused "$token" || fail "a revoked bearer token has got the user's new key"
! here 1 grep -r -e "$token" -e user-gone /etc/lockd && here 1 grep -q note /etc/lockd/web/users || fail "the user files"
mv $own/redis/users{.new,}
on mv /etc/lockd/web/users{.new,}
installs 0

section "A disabled gateway, and a revoked one"
on systemctl disable --now lockd-redis lockd-backup.timer
on rm /etc/lockd/redis/gateway.crt
installs 0
expect_text "$work/out" '^lockd-redis +not started, because it is disabled'
expect_exit 3 here 1 systemctl is-active lockd-redis lockd-backup.timer
expect_exit 1 here 1 systemctl is-enabled lockd-redis lockd-backup.timer
ctl cert revoke gateway:10.0.0.1
installs 0
expect_text "$work/out" '^lockd-web +stopped and disabled'
[ -z "$(here 1 find /etc/lockd/web /etc/lockd/redis -type f)" ] || fail "a revoked gateway keeps its users' keys"
ctl cert reinstate gateway:10.0.0.1
installs 0
on systemctl is-active lockd-web
expect_exit 1 here 1 systemctl is-enabled lockd-redis

section "A missed step of the CA's replacement"
rm -r older && cp -a lockd-certs older
ctl cert replace-ca begin
cp -a lockd-certs begun
ctl cert replace-ca switch
refuses "missed the step 'begin'"
installs 0 begun
ctl cert replace-ca finish
refuses "missed the step 'switch'"
installs 0 lockd-certs --force
on lockctl health --wait "$patience"
refuses 'older copy' older
section "Done"
