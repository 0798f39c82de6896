# SPDX-License-Identifier: Apache-2.0
"""Gitea takes its global lock (redsync over go-redis) from lockd-redis, by configuration alone."""
import base64
import json
import os
import shutil
import subprocess
import urllib.request
from concurrent.futures import ThreadPoolExecutor, wait

from fixture import FOLDER, SELECTED, SecuredGateway, start_secured_cluster, take_port
from processes import Server, run_tests

USER, PASSWORD = "tester", "gitea-0123456789"
WIKI = f"repos/{USER}/project/wiki"
WIKI_LOCK = "gitea:globallock:wiki_working_1"


class Gitea(Server):
    def __init__(self, lock_url):
        home, port = FOLDER / "gitea", take_port()
        home.mkdir()
        (home / "app.ini").write_text(f"""
[global_lock]
SERVICE_TYPE = redis
SERVICE_CONN_STR = {lock_url}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {port}
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_TIMEOUT = 60000
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
""")
        command = ["env", f"HOME={home}", os.environ["GITEA"], "--work-path", home, "--config", home / "app.ini"]
        if os.getuid() == 0:
            FOLDER.chmod(0o711)
            for path in home, home / "app.ini":
                shutil.chown(path, "nobody")
            command = ["setpriv", "--reuid=nobody", "--regid=65534", "--clear-groups", "--reset-env", *command]
        for arguments in ["migrate"], ["admin", "user", "create", f"--username={USER}", f"--password={PASSWORD}",
                                       "--email=tester@example.org", "--must-change-password=false"]:
            result = subprocess.run(command + arguments, capture_output=True, text=True)
            assert result.returncode == 0, result.stdout + result.stderr
        super().__init__([*command, "web"], port, FOLDER / "gitea.log")

    def request(self, path, **fields):
        credentials = base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}/api/v1/{path}",
                                         json.dumps(fields).encode() if fields else None,
                                         {"Authorization": f"Basic {credentials}", "Content-Type": "application/json"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=120) as response:
            return json.load(response)

    def add_page(self, title):
        self.request(f"{WIKI}/new", title=title, content_base64=base64.b64encode(title.encode()).decode())


def test_wiki():
    """Each page is a Git commit and push, so concurrent pages would conflict without the lock."""
    os.chdir("/")  # Gitea's user may have no access to the current directory.
    cluster = start_secured_cluster()
    first = SecuredGateway(cluster, f"--listen=127.0.0.1:{take_port()}", serves_tls=False)
    second = SecuredGateway(cluster, serves_tls=False)
    with second, second.connect() as observer, ThreadPoolExecutor(3) as pool:
        sentinels = f"127.0.0.1:{first.port},127.0.0.1:{second.port}"
        gitea = Gitea(f"redis+sentinel://:{first.password}@{sentinels}/0?mastername=mymaster")
        gitea.request("user/repos", name="project")

        assert observer("SET", WIKI_LOCK, "other", "NX", "EX", 600) == "OK"
        blocked = pool.submit(gitea.add_page, "blocked")
        assert not wait([blocked], timeout=2).done, blocked.result()
        assert observer("DEL", WIKI_LOCK) == 1
        blocked.result()

        list(pool.map(gitea.add_page, [f"before{i}" for i in range(3)]))
        first.process.kill()
        cluster.leader().kill()
        assert observer("EXISTS", WIKI_LOCK) == 0
        list(pool.map(gitea.add_page, [f"after{i}" for i in range(3)]))
        assert len(gitea.request(f"{WIKI}/pages")) == 7


run_tests(globals(), SELECTED)
