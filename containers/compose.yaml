# SPDX-License-Identifier: Apache-2.0
# Three nodes and three HTTP gateways on one machine, with TLS, access rules and the user app. The profile "redis" adds
# three Redis gateways. See docs/COMPOSE.md.
name: lockd

x-container: &container
  build:
    context: ..
    dockerfile: containers/Containerfile
    args: [COMMIT]
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  depends_on: &after-setup {setup: {condition: service_completed_successfully}}
  # The rules apply only to a new cluster. user:lockd is lockctl in a node's container.
  command:
    - --config=/var/lib/lockd/node/lockd.conf
    - --first-rule=user:lockd all --recursive
    - --first-rule=user:app see,lock
  # Unlike the command, these also apply to `lockd recover`.
  environment: &node-environment
    LOCKD_CONF_TLS: require
    LOCKD_CONF_TLS_CA: /var/lib/lockd/node/ca.crt
    LOCKD_CONF_TLS_CERT: /var/lib/lockd/node/node.crt
    LOCKD_CONF_TLS_KEY: /var/lib/lockd/node/node.key
    LOCKD_ENDPOINTS: /var/lib/lockd/socket
    LOCKD_CONF_LISTEN_LOCAL: /var/lib/lockd/socket
    LOCKD_CONF_NODE: ordinal
    LOCKD_CONF_PEER: |
      1 lockd-0:7601 lockd-0:7600
      2 lockd-1:7601 lockd-1:7600
      3 lockd-2:7601 lockd-2:7600
  # The image has no HTTP client, so bash requests /memberz. Each check is one string, because Podman splits the items
  # of a list at spaces.
  healthcheck:
    test: >-
      bash -c 'exec 3<>/dev/tcp/127.0.0.1/7602 && printf "GET /memberz HTTP/1.0\r\n\r\n" >&3 &&
      grep -q "^HTTP/1.. 200" <&3'
    interval: 2s
    start_period: 30s

# bash cannot use TLS, so the health checks only connect. A gateway listens after it has loaded its files.
x-gateway: &gateway
  <<: *container
  depends_on: *after-setup
  entrypoint: [bash, -c, "set -aef; . /etc/lockd/web/options; exec lockd-web $$OPTIONS"]
  stop_grace_period: 30s  # for the drain
  healthcheck: {test: "bash -c 'true </dev/tcp/127.0.0.1/7680'", interval: 2s, start_period: 30s}

x-redis-gateway: &redis-gateway
  <<: *container
  depends_on: *after-setup
  profiles: [redis]
  # The file announces the host lockd-N, but this gateway runs on redis-N.
  entrypoint:
    - bash
    - -c
    - set -aef; . /etc/lockd/redis/options; exec lockd-redis $${OPTIONS/--announce lockd-/--announce redis-}
  healthcheck: {test: "bash -c 'true </dev/tcp/127.0.0.1/7379'", interval: 2s, start_period: 30s}

# No service may depend on another being healthy: a new cluster has no leader until all three nodes run.
# A node that listens on its own name announces its new address to its peers after a restart.
services:
  # Only this service sees the CA's key. It runs as root, because a new volume belongs to root.
  setup:
    <<: *container
    restart: "no"
    network_mode: none
    user: "0"
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    working_dir: /setup
    entrypoint: [/usr/local/libexec/lockd/compose-setup]
    volumes:
      - certs:/setup
      - data-0:/volumes/lockd-0
      - data-1:/volumes/lockd-1
      - data-2:/volumes/lockd-2
      - gateway-0:/volumes/gateway-0
      - gateway-1:/volumes/gateway-1
      - gateway-2:/volumes/gateway-2
  lockd-0:
    <<: *node
    hostname: lockd-0
    environment: {<<: *node-environment, LOCKD_CONF_LISTEN_PEER: "lockd-0:7601"}
    ports: ["127.0.0.1:7610:7600"]
    volumes: ["data-0:/var/lib/lockd"]
  lockd-1:
    <<: *node
    hostname: lockd-1
    environment: {<<: *node-environment, LOCKD_CONF_LISTEN_PEER: "lockd-1:7601"}
    ports: ["127.0.0.1:7620:7600"]
    volumes: ["data-1:/var/lib/lockd"]
  lockd-2:
    <<: *node
    hostname: lockd-2
    environment: {<<: *node-environment, LOCKD_CONF_LISTEN_PEER: "lockd-2:7601"}
    ports: ["127.0.0.1:7630:7600"]
    volumes: ["data-2:/var/lib/lockd"]
  web-0:
    <<: *gateway
    hostname: web-0
    ports: ["127.0.0.1:7618:7680"]
    volumes: ["gateway-0:/etc/lockd:ro", "web-0:/var/lib/lockd"]
  web-1:
    <<: *gateway
    hostname: web-1
    ports: ["127.0.0.1:7628:7680"]
    volumes: ["gateway-1:/etc/lockd:ro", "web-1:/var/lib/lockd"]
  web-2:
    <<: *gateway
    hostname: web-2
    ports: ["127.0.0.1:7638:7680"]
    volumes: ["gateway-2:/etc/lockd:ro", "web-2:/var/lib/lockd"]
  redis-0:
    <<: *redis-gateway
    hostname: redis-0
    ports: ["127.0.0.1:7619:7379"]
    volumes: ["gateway-0:/etc/lockd:ro"]
  redis-1:
    <<: *redis-gateway
    hostname: redis-1
    ports: ["127.0.0.1:7629:7379"]
    volumes: ["gateway-1:/etc/lockd:ro"]
  redis-2:
    <<: *redis-gateway
    hostname: redis-2
    ports: ["127.0.0.1:7639:7379"]
    volumes: ["gateway-2:/etc/lockd:ro"]

volumes:
  certs:
  data-0:
  data-1:
  data-2:
  gateway-0:
  gateway-1:
  gateway-2:
  # The last good keys of the gateways' token issuers.
  web-0:
  web-1:
  web-2:

# ## The image
#
# | Port or path   | Purpose                                                                          |
# |----------------|----------------------------------------------------------------------------------|
# | 7600           | Clients, on all interfaces                                                       |
# | 7601           | Other nodes, on the node's `peer` address                                        |
# | 7602           | Metrics and probes, on all interfaces                                            |
# | 7680, 7379     | lockd-web and lockd-redis                                                        |
# | /var/lib/lockd | The volume, with the data directory or the issuers' keys that lockd-web fetches  |
#
# The image is based on debian:12-slim. It runs as user 7600, or as any user with group 0, and needs neither
# capabilities nor a writable root file system. With --read-only, `lockctl dev` needs --tmpfs /tmp. The image sets the
# variables for the keys data, listen-client and listen-metrics, which override a configuration file.
#
# The build needs a Debian mirror, conda-forge for the toolchain, and the image mambaorg/micromamba:2. The build
# arguments BASE and MICROMAMBA replace the two images.
#
# List peers by host name, so that their addresses can change. Clients and peers then depend on DNS to find a node that
# has moved.
#
# ## Scale down
#
# To keep only one node, run these commands. Then delete both other nodes and their volumes from this file, including
# their lines in LOCKD_CONF_PEER.
#
# ```sh
# docker compose exec lockd-0 lockctl cluster change -2 -3 &&
#     docker compose rm --stop --force setup lockd-1 lockd-2 &&
#     docker volume rm lockd_data-1 lockd_data-2
# ```
