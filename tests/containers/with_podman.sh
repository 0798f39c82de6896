#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# with_podman.sh COMMAND...: inside sandbox.sh, runs COMMAND with Podman and Compose as `docker`. A Debian 12 root from
# debootstrap serves as debian:12-slim, with the packages that run.sh has downloaded. Another image replaces
# that of micromamba.
set -euo pipefail
[ "$(hostname)" = machine ] && [ "${DOCKER_HOST:-}" = unix:///run/test-podman ] || exit 64
export PATH=$PWD/bin:$PATH BUILDAH_FORMAT=docker DOCKER_BUILDKIT=0
# /etc is private here. The processes that remove containers would not see a configuration in the environment.
cat >/etc/containers/storage.conf <<END
[storage]
driver = "overlay"
graphroot = "$TEST_FILES/storage"
runroot = "/run/storage"
END
cat >/etc/containers/containers.conf <<END
[containers]
default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
compat_api_enforce_docker_hub = false
volume_path = "$PWD/volumes"
[network]
network_backend = "netavark"
END
install -D /dev/stdin bin/docker <<'END'
#!/bin/sh
[ "$1" = compose ] || exec podman "$@"
shift
exec docker-compose "$@"
END

# Only the images of an earlier run with the same TEST_FILES remain.
rm -rf "$TEST_FILES/storage/libpod"
podman ps --all --external --quiet | xargs -r podman rm --force >/dev/null
podman image exists localhost/debian:12-slim || tar -C "$TEST_FILES/base" -c . |
	podman import --quiet --change 'ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' - \
		localhost/debian:12-slim >/dev/null
podman image exists localhost/mambaorg/micromamba:2 ||
	tar -C "$TEST_FILES/micromamba" -c . | podman import --quiet - localhost/mambaorg/micromamba:2 >/dev/null
/usr/bin/python3 -m http.server --bind 10.77.0.1 --directory "$TEST_FILES/packages" 8000 >packages.log 2>&1 &
podman system service --time 0 "$DOCKER_HOST" >podman.log 2>&1 &
# Podman schedules health checks only through systemd.
while sleep 2; do
	podman ps --quiet --filter health=starting --filter health=unhealthy | xargs -r -n 1 podman healthcheck run || true
done >/dev/null 2>&1 &
"$@"
