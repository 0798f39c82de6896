# SPDX-License-Identifier: Apache-2.0
# An overlay for compose.yaml. The containers run from the files of `lockctl setup`. See TLS in docs/CONTAINERS.md.
x-reader: &reader
  group_add: ["${LOCKD_GROUP:?set it to the group that may read the files in LOCKD_HOSTS}"]

x-node: &node
  <<: *reader
  command: [--config=/etc/lockd/lockd.conf, --tls-key=/etc/lockd/node.key, --listen-local=/var/lib/lockd/socket]

# bash cannot use TLS, so the health checks only connect. A gateway listens after it has loaded its files.
x-gateway: &gateway
  <<: *reader
  entrypoint: [bash, -c, "set -aef; . /etc/lockd/web/options; exec lockd-web $$OPTIONS"]
  stop_grace_period: 30s  # for the drain
  healthcheck:
    test: bash -c 'true </dev/tcp/127.0.0.1/7680'

x-redis-gateway: &redis-gateway
  <<: *reader
  # The file announces the host lockd-N, but this gateway runs on redis-N.
  entrypoint:
    - bash
    - -c
    - set -aef; . /etc/lockd/redis/options; exec lockd-redis $${OPTIONS/--announce lockd-/--announce redis-}
  healthcheck:
    test: bash -c 'true </dev/tcp/127.0.0.1/7379'

# A node that listens on its own name announces its new address to its peers after a restart.
services:
  lockd-0:
    <<: *node
    environment: {LOCKD_CONF_LISTEN_PEER: "lockd-0:7601", LOCKD_ENDPOINTS: /var/lib/lockd/socket}
    volumes: ["${LOCKD_HOSTS:?}/lockd-0/node:/etc/lockd:ro"]
  lockd-1:
    <<: *node
    environment: {LOCKD_CONF_LISTEN_PEER: "lockd-1:7601", LOCKD_ENDPOINTS: /var/lib/lockd/socket}
    volumes: ["${LOCKD_HOSTS:?}/lockd-1/node:/etc/lockd:ro"]
  lockd-2:
    <<: *node
    environment: {LOCKD_CONF_LISTEN_PEER: "lockd-2:7601", LOCKD_ENDPOINTS: /var/lib/lockd/socket}
    volumes: ["${LOCKD_HOSTS:?}/lockd-2/node:/etc/lockd:ro"]
  web-0:
    <<: *gateway
    volumes: ["${LOCKD_HOSTS:?}/lockd-0/web:/etc/lockd/web:ro"]
  web-1:
    <<: *gateway
    volumes: ["${LOCKD_HOSTS:?}/lockd-1/web:/etc/lockd/web:ro"]
  web-2:
    <<: *gateway
    volumes: ["${LOCKD_HOSTS:?}/lockd-2/web:/etc/lockd/web:ro"]
  redis-0:
    <<: *redis-gateway
    volumes: ["${LOCKD_HOSTS:?}/lockd-0/redis:/etc/lockd/redis:ro"]
  redis-1:
    <<: *redis-gateway
    volumes: ["${LOCKD_HOSTS:?}/lockd-1/redis:/etc/lockd/redis:ro"]
  redis-2:
    <<: *redis-gateway
    volumes: ["${LOCKD_HOSTS:?}/lockd-2/redis:/etc/lockd/redis:ro"]
