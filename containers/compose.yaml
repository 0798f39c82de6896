# SPDX-License-Identifier: Apache-2.0
# Three nodes and three HTTP gateways on one machine, for development and tests. The profile "redis" adds three
# Redis gateways. See docs/CONTAINERS.md.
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
  environment:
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

x-gateway: &gateway
  <<: *container
  # Compose mounts a secret with its owner and mode on the host, but lockd-web needs a private file of its own user.
  entrypoint:
    - bash
    - -c
    - >-
      umask 077 && cat /run/secrets/users >/tmp/users &&
      exec lockd-web --listen '*:7680' --users /tmp/users --host "$$HOSTNAME"
  environment:
    LOCKD_ENDPOINTS: lockd-0,lockd-1,lockd-2
  secrets: [users]
  tmpfs: [/tmp]
  healthcheck:
    test: >-
      bash -c 'exec 3<>/dev/tcp/127.0.0.1/7680 && printf "GET / HTTP/1.0\r\nHost: localhost\r\n\r\n" >&3 &&
      grep -q "^HTTP/1.. 200" <&3'
    interval: 2s
    start_period: 30s

x-redis-gateway: &redis-gateway
  <<: *gateway
  profiles: [redis]
  entrypoint:
    - bash
    - -c
    - umask 077 && cat /run/secrets/users >/tmp/users && exec lockd-redis --listen '*:7379' --users /tmp/users
  # QUIT needs neither a user nor a quorum.
  healthcheck:
    test: >-
      bash -c 'exec 3<>/dev/tcp/127.0.0.1/7379 && printf "QUIT\r\n" >&3 && grep -q "^+OK" <&3'
    interval: 2s
    start_period: 30s

# No service may depend on another being healthy: a new cluster has no leader until all three nodes run.
services:
  lockd-0:
    <<: *node
    hostname: lockd-0
    ports: ["127.0.0.1:7610:7600"]
    volumes: ["data-0:/var/lib/lockd"]
  lockd-1:
    <<: *node
    hostname: lockd-1
    ports: ["127.0.0.1:7620:7600"]
    volumes: ["data-1:/var/lib/lockd"]
  lockd-2:
    <<: *node
    hostname: lockd-2
    ports: ["127.0.0.1:7630:7600"]
    volumes: ["data-2:/var/lib/lockd"]
  web-0:
    <<: *gateway
    hostname: web-0
    ports: ["127.0.0.1:7618:7680"]
  web-1:
    <<: *gateway
    hostname: web-1
    ports: ["127.0.0.1:7628:7680"]
  web-2:
    <<: *gateway
    hostname: web-2
    ports: ["127.0.0.1:7638:7680"]
  redis-0:
    <<: *redis-gateway
    hostname: redis-0
    ports: ["127.0.0.1:7619:7379"]
  redis-1:
    <<: *redis-gateway
    hostname: redis-1
    ports: ["127.0.0.1:7629:7379"]
  redis-2:
    <<: *redis-gateway
    hostname: redis-2
    ports: ["127.0.0.1:7639:7379"]

# Without a user file, the gateways refuse every client.
secrets:
  users:
    file: ${LOCKD_WEB_USERS:-/dev/null}

volumes:
  data-0:
  data-1:
  data-2:
