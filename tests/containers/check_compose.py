# SPDX-License-Identifier: Apache-2.0
"""Runs the compose file and its TLS overlay on Podman."""
from client import ELECTIONS, Client, Holders, verify_voters
from shell import FILES, Shell, blocks, confirm

NODES, WEB, REDIS = ([f"{kind}-{i}" for i in range(3)] for kind in ("lockd", "web", "redis"))
LOCKCTL = "docker compose exec lockd-0 lockctl"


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
    backup, recover, restore, resume, scale_down = blocks("Procedures with Compose")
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


def check_tls(shell: Shell) -> None:
    shell.run("rm -rf lockd-certs\n" + blocks("TLS with Compose")[0])
    client = network_client(shell)
    client.use_certificate("lockd-certs/users/app", "user")
    client.verify_gateways(WEB, REDIS)
    Client(shell, "127.0.0.1:7610").take()
    shell.run("old=$LOCKD_BEARER_TOKEN; lockctl cert revoke user:app; lockctl setup user app\n"
              "chmod -R g+rX lockd-certs/hosts")
    client.use_certificate("lockd-certs/users/app", "user")
    confirm("the gateways load a new user", lambda: all(client.http_status(host) == 200 for host in WEB))
    client.verify_refusal(WEB, [], "$old")


def compose() -> None:
    shell = Shell(FILES / "source")
    start, add_users = blocks("Compose")
    shell.run("COMMIT=$(git rev-parse HEAD)")  # Compose then reuses the layers of images.py.
    shell.expect(start + "docker compose --profile redis up --wait", "my turn")
    client = network_client(shell)
    client.verify_refusal(WEB, REDIS)
    shell.run(blocks("Gateway users")[0] + add_users)
    client.verify_gateways(WEB, REDIS)
    for port in 7610, 7620, 7630:  # A client on the host cannot resolve the services' names.
        Client(shell, f"127.0.0.1:{port}").take()
        shell.run(f"LOCKD_GATEWAYS=http://127.0.0.1:{port + 8} {ELECTIONS['node']} a b true")
        shell.expect(f"REDISCLI_AUTH=$LOCKD_BEARER_TOKEN redis-cli -p {port + 9} set {port} a nx px 1000", "OK")

    holders = Holders(client, WEB, ["go", "node"])
    for node, gateway in zip(NODES, WEB):
        shell.run(f"docker compose restart {node} {gateway}")
        verify_voters(shell, LOCKCTL, 3)
    holders.verify_and_release()
    check_exchanged_addresses(shell, client)
    check_procedures(shell, client)
    shell.run("docker compose --profile redis down --volumes")
    check_tls(shell)
