# SPDX-License-Identifier: Apache-2.0
"""Runs the compose file on Podman, and upgrades the last release's clusters with and without TLS."""
from client import ELECTIONS, Client, Holders, verify_voters
from images import RELEASE, RELEASED_IMAGE, RELEASED_LOCKCTL, UNPACK_RELEASE
from shell import COMPOSE_FILE, FILES, Shell, blocks, command, confirm, report

NODES, WEB, REDIS = ([f"{kind}-{i}" for i in range(3)] for kind in ("lockd", "web", "redis"))
LOCKCTL = "docker compose exec lockd-0 lockctl"
DOWN = "docker compose --profile redis down --volumes"
# The preparations in the last release's manual.
RELEASED_TLS = f"""{RELEASED_LOCKCTL} setup hosts {" ".join(NODES)} --also {",".join(WEB + REDIS)} --without root-access
{RELEASED_LOCKCTL} setup user app
chmod -R g+rX lockd-certs/hosts
LOCKD_HOSTS=$PWD/lockd-certs/hosts LOCKD_GROUP=$(id -g) COMPOSE_FILE+=:old/containers/compose-tls.yaml
"""
RELEASED_PLAIN = """LOCKD_BEARER_TOKEN=$(openssl rand -hex 16) LOCKD_WEB_USERS=$(mktemp) LOCKD_ALLOW_PLAINTEXT=1
echo "user = app $LOCKD_BEARER_TOKEN" >$LOCKD_WEB_USERS; chmod 644 $LOCKD_WEB_USERS
"""


def network_client(shell: Shell) -> Client:
    dns = shell.run("podman network inspect lockd_default --format '{{(index .Subnets 0).Gateway}}'").strip()
    return Client(shell, ",".join(NODES), dns)


def check_exchanged_addresses(shell: Shell, client: Client) -> None:
    token, containers = client.take(), [f"lockd-{node}-1" for node in NODES]
    inspect = "podman inspect --format {{.NetworkSettings.Networks.lockd_default.IPAddress}} " + " ".join(containers)
    first, *others = shell.run(inspect).split()
    shell.run("docker compose stop " + " ".join(NODES))
    for node, container, address in zip(NODES, containers, [*others, first]):
        shell.run(f"podman network disconnect lockd_default {container}\n"
                  f"podman network connect --ip {address} --alias {node} lockd_default {container}\n"
                  f"podman start {container}")
    assert shell.run(inspect).split() == [*others, first]
    assert client.take() > token


def check_procedures(shell: Shell, client: Client) -> None:
    backup, recover, restore, resume = blocks("Back up and recover", "COMPOSE")
    (scale_down,) = blocks("Scale down", COMPOSE_FILE)
    client.start_cooldown("before-loss")
    token = client.take()
    shell.run("docker compose stop lockd-0 lockd-1")
    confirm("a node without a quorum is unhealthy",
            lambda: "unhealthy" in shell.run("podman healthcheck run lockd-lockd-2-1", None))
    shell.run(recover + resume)
    verify_voters(shell, LOCKCTL, 3)
    client.verify_cooldown("before-loss")
    assert client.take() > token

    client.back_up(backup)
    shell.run(restore + resume + 'rm "$BACKUP"')
    verify_voters(shell, LOCKCTL, 3)
    client.verify_restore()
    client.verify_gateways(WEB, REDIS)

    holders = Holders(client, WEB)
    shell.run(scale_down)
    verify_voters(shell, LOCKCTL, 1)
    holders.verify_and_release()


def check_users(shell: Shell, client: Client, add_user: str) -> None:
    client.run("lockctl rule set user:app all --timeout 60s", 77)
    for service, keys in ("lockd-0", {"node.key"}), ("web-0", {"gateway.key", "user-app.key"}):
        found = shell.run(f"docker compose exec {service} find /etc /var/lib/lockd -name '*.key' -printf '%f '", None)
        assert {word for word in found.split() if word.endswith(".key")} == keys, found
    shell.run("docker compose exec web-0 sh -c 'test -w $XDG_STATE_HOME'")
    shell.run(f"old=$LOCKD_BEARER_TOKEN; docker compose run --rm setup lockctl cert revoke user:app\n{add_user}"
              "docker compose cp setup:/setup/lockd-certs/users/ci $HOME")
    client.use_certificate("$HOME/ci", "user")
    confirm("the gateways load a new user", lambda: all(client.http_status(host) == 200 for host in WEB))
    client.verify_refusal(WEB, [], "$old")


def check_new_cluster() -> None:
    shell = Shell(FILES / "source")
    start, add_user = blocks("Start the cluster", "COMPOSE")
    shell.run("COMMIT=$(git rev-parse HEAD); rm -rf app")  # Compose then reuses the layers of images.py.
    shell.expect(start + "docker compose --profile redis up --wait", "my turn")
    shell.expect("docker compose logs setup", "docker compose cp setup:/setup/lockd-certs/users/app .")
    client = network_client(shell)
    client.use_certificate("app", "user")
    client.verify_gateways(WEB, REDIS)
    for port in 7610, 7620, 7630:  # A client on the host cannot resolve the services' names.
        Client(shell, f"127.0.0.1:{port}").take()
        shell.run(f"NODE_EXTRA_CA_CERTS=app/ca.crt LOCKD_GATEWAYS=https://127.0.0.1:{port + 8} "
                  f"{ELECTIONS['node']} a b true")
        shell.expect(f"REDISCLI_AUTH=$LOCKD_BEARER_TOKEN redis-cli --tls --cacert app/ca.crt -p {port + 9} "
                     f"set {port} a nx px 1000", "OK")
    check_users(shell, client, add_user)
    check_exchanged_addresses(shell, client)
    check_procedures(shell, client)
    shell.run(DOWN)


def check_upgrade(deployment: str, prepare: str) -> None:
    shell = Shell(FILES / "source")
    shell.run(f"rm -rf old lockd-certs\n{UNPACK_RELEASE}COMMIT=$(git rev-parse HEAD)\n"
              f"sed -i '/^  build:/,/args:/c\\  image: {RELEASED_IMAGE}' old/containers/compose.yaml\n"
              f"COMPOSE_FILE=old/containers/compose.yaml\n{prepare}docker compose --profile redis up --wait")
    shell.expect("docker compose exec lockd-0 lockd --version", RELEASE)
    client = network_client(shell)
    if prepare == RELEASED_TLS:
        client.use_certificate("lockd-certs/users/app", "user")
    holders, grants = Holders(client, WEB), client.grants()
    update = blocks("Update", "COMPOSE")[0]
    shell.expect(f"COMPOSE_FILE=containers/compose.yaml\n{update}", "compose-insecure.yaml", 64)
    shell.run(command(deployment, "COMPATIBILITY") + update)
    images = shell.run("docker compose ps --format '{{.Image}}'").split()
    assert len(images) == 9 and RELEASED_IMAGE not in images, images
    assert client.grants() == grants
    holders.verify_and_release()
    client.verify_gateways(WEB, REDIS)
    client.run("lockctl rule test me all a")
    report(f"{deployment}: the upgrade has changed no lock, and added no rule")
    shell.run(DOWN)


def compose() -> None:
    check_new_cluster()
    check_upgrade("Compose without TLS", RELEASED_PLAIN)
    check_upgrade("Compose with TLS", RELEASED_TLS)
