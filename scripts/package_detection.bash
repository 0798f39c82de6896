# SPDX-License-Identifier: Apache-2.0
# Finds the contents of Debian packages on a system that has another package manager. Sourced by apt.bash.

# probe_of PACKAGE: prints the kind and the name of a file that lockd needs from the package.
probe_of() {
	case $1 in
	ninja-build) echo program ninja ;;
	binutils) echo program objcopy ;;
	protobuf-compiler) echo program protoc ;;
	protobuf-c-compiler) echo program protoc-gen-c ;;
	procps) echo program pgrep ;;
	util-linux) echo program flock ;;
	man-db) echo program man ;;
	iproute2) echo program ip ;;
	nftables) echo program nft ;;
	iputils-arping) echo program arping ;;
	e2fsprogs) echo program mkfs.ext4 ;;
	xz-utils) echo program xz ;;
	systemd-container) echo program systemd-nspawn ;;
	openssh-client) echo program scp ;;
	openssh-server) echo program sshd ;;
	supervisor) echo program supervisord ;;
	cron) echo program crontab ;;
	postgresql) echo program psql ;;
	netavark | aardvark-dns | containernetworking-plugins) echo optional "$1" ;; # Their programs are outside PATH.
	dnsmasq-base) echo program dnsmasq ;;
	chromium-driver) echo program chromedriver ;;
	libnss3-tools) echo program certutil ;;
	golang-go) echo program go ;;
	golang-*-dev) echo optional "$1" ;; # Only Debian has these sources in /usr/share/gocode.
	go-staticcheck) echo program 'staticcheck|go-staticcheck' ;;
	default-jdk-headless) echo program javac ;;
	maven) echo program mvn ;;
	libmaven-*-java | libsurefire-java) echo optional "$1" ;; # Only Debian has an offline repository for Maven.
	libdropwizard-metrics-java) echo optional "$1" ;; # Other distributions keep this jar elsewhere.
	debhelper) echo program dh ;;
	dh-python) echo program dh_python3 ;;
	busybox-static) echo program busybox ;;
	musl-tools) echo program musl-gcc ;;
	*-aarch64-linux-gnu) echo program "aarch64-linux-gnu-${1%%-*}" ;;
	qemu-user) echo program qemu-aarch64 ;;
	wine64) echo program wine ;;
	etcd-server) echo program etcd ;;
	etcd-client) echo program etcdctl ;;
	gnuplot-nox) echo program gnuplot ;;
	php-cli) echo program php ;;
	php-redis) echo php-extension redis ;;
	php-predis) echo php-library Predis ;;
	php-illuminate-cache) echo php-library Illuminate/Cache ;;
	php-illuminate-redis) echo php-library Illuminate/Redis ;;
	libc6-dev) echo header stdio.h ;;
	libnng-dev) echo header nng/nng.h ;;
	uthash-dev) echo header uthash.h ;;
	libzookeeper-mt-dev) echo header zookeeper/zookeeper.h ;;
	libsqlite3-dev) echo module sqlite3 ;;
	libsmartcols-dev) echo module smartcols ;;
	libncurses-dev) echo module ncursesw ;;
	libcjose-dev) echo module cjose ;;
	libcurl4-gnutls-dev) echo module libcurl ;;
	libjansson-dev) echo module jansson ;;
	liblua5.1-0-dev) echo module 'lua5.1|lua-5.1|lua51' ;;
	libssl-dev) echo module openssl ;;
	libcmocka-dev) echo module cmocka ;;
	libhiredis-dev) echo module hiredis ;;
	libsystemd-dev | ccache) echo optional "$1" ;;
	libclang-rt-22-dev) echo runtime libclang_rt.fuzzer ;;
	lib*-dev) echo module "${1%-dev}" ;;
	bash-completion) echo module bash-completion ;;
	libinih1) echo library libinih.so.1 ;;
	libjemalloc2) echo library libjemalloc.so.2 ;;
	libtcmalloc-minimal4) echo library libtcmalloc_minimal.so.4 ;;
	mkdocs-material) echo program mkdocs ;;
	python3-venv) echo python ensurepip ;;
	python3-*-whl) echo optional "$1" ;; # Other distributions keep these wheels elsewhere.
	python3-*) tr - _ <<<"python ${1#python3-}" ;;
	*) echo program "$1" ;;
	esac
}

# has_module NAME[|NAME...]: distributions give some pkg-config modules different names.
has_module() {
	local name
	for name in ${1//|/ }; do pkg-config --exists "$name" && return; done
}

# has_program NAME[|NAME...]
has_program() {
	local name
	for name in ${1//|/ }; do PATH=$PATH:/usr/sbin:/sbin command -v "$name" && return; done
}

# is_present KIND NAME
is_present() {
	case $1 in
	optional) ;;
	program) has_program "$2" ;;
	header) "${CC:-cc}" -E -x c - <<<"#include <$2>" ;;
	module) has_module "$2" ;;
	library) [[ $("${CC:-cc}" -print-file-name="$2") == /* ]] ;;
	runtime) compgen -G "$(clang-22 -print-resource-dir)/lib/*/$2*" ;;
	php-extension) php --ri "$2" ;;
	php-library) php -r "require '$2/autoload.php';" ;;
	python) python3 -c "import $2" || /usr/bin/python3 -c "import $2" ;;
	esac >/dev/null 2>&1
}

# require_contents PACKAGE...: fails with a list of the packages whose contents are missing.
require_contents() {
	local package kind name missing=()
	for package; do
		read -r kind name < <(probe_of "$package")
		is_present "$kind" "$name" || missing+=("  ${kind/module/pkg-config module} $name (Debian: $package)")
	done
	[ ${#missing[@]} -gt 0 ] || return 0
	echo "$0: this system has no apt; install the following with its package manager, then try again:" >&2
	printf '%s\n' "${missing[@]}" >&2
	return 1
}
