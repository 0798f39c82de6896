# SPDX-License-Identifier: Apache-2.0
# An override for compose.yaml that turns TLS off. Every container of the network and every account of the host then has
# full access. Add :containers/compose-insecure.yaml to COMPOSE_FILE. The gateways then need LOCKD_WEB_USERS at every
# `up`: the path of a world-readable user file in a private directory. lockd-web(1) describes that file.
x-node: &node
  command: []
  environment: {LOCKD_CONF_TLS: "off"}

# Compose mounts a secret with its owner and mode on the host, but a gateway needs a private file of its own user.
x-gateway: &gateway
  entrypoint: [bash, -c, 'umask 077 && cat /run/secrets/users >/tmp/users && exec "$$0" "$$@" --users /tmp/users']
  command: [lockd-web, "--listen=*:7680", --host=web-0, --host=web-1, --host=web-2]
  environment: {LOCKD_ENDPOINTS: "lockd-0,lockd-1,lockd-2", LOCKD_ALLOW_PLAINTEXT: "1"}
  secrets: [users]
  tmpfs: [/tmp]

x-redis-gateway: &redis-gateway
  <<: *gateway
  command: [lockd-redis, "--listen=*:7379"]

services:
  setup: {entrypoint: ["true"], volumes: !reset []}
  lockd-0: *node
  lockd-1: *node
  lockd-2: *node
  web-0: *gateway
  web-1: *gateway
  web-2: *gateway
  redis-0: *redis-gateway
  redis-1: *redis-gateway
  redis-2: *redis-gateway

# Without a user file, the gateways refuse every client.
secrets:
  users:
    file: ${LOCKD_WEB_USERS:-/dev/null}
