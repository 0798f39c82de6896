# SPDX-License-Identifier: Apache-2.0
# Sourced by the tests that run scripts/toolchain.sh in a bare Debian system.

# copy_micromamba ROOT: gives the system in ROOT this host's micromamba, and its certificate authorities, as a proxy may
# require.
copy_micromamba() {
	install -D "$(command -v micromamba)" "$1/usr/bin/micromamba" &&
		install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$1/etc/conda/ca.crt" &&
		echo 'ssl_verify: /etc/conda/ca.crt' >"$1/etc/conda/.condarc"
}
