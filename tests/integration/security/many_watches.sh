#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# One user fills the limit on watches. Its next watch fails, another user's works, and all survive a leader change.
. "$(dirname "$0")/../harness/test.bash"
sdk=$(realpath "$(dirname "$0")/../../../sdk/python")
cluster_begin "$1" 3
secured_start --groups 3
expect_exit 0 as_admin "$lockctl" rule set user:app lock
expect_exit 0 as_admin "$lockctl" rule set 'user:*' all team/

PYTHONPATH=$sdk LD_LIBRARY_PATH=$bin/client-lib python3 -B - "$lockctl" "$folder/admin" <<'end' || fail "see above"
import asyncio, subprocess, sys, unittest
import lockd, lockd.aio

lockctl, as_admin = sys.argv[1], ["env", f"XDG_CONFIG_HOME={sys.argv[2]}"]
watch = [lockctl, "watch", "team/"]
check = unittest.TestCase()

async def watch_async():
    async with lockd.aio.Client() as other:
        await other.watch("team/", timeout=None)

with lockd.Client() as client:
    watches = [client.watch("team/", timeout=None) for _ in range(1024)]
    check.assertRaisesRegex(lockd.Limit, "limit on watches", client.watch, "team/", timeout=None)
    check.assertRaises(lockd.Limit, asyncio.run, watch_async())
    refused = subprocess.run(watch, capture_output=True, text=True)
    assert refused.returncode and "too many watches" in refused.stderr, refused
    subprocess.run(as_admin + watch + ["--resume", "0-0", "--count", "1"], check=True)

    subprocess.run(as_admin + [lockctl, "cluster", "transfer"], check=True)
    names = {f"team/{i}" for i in range(12)}
    with client.session(600) as session:
        session.acquire_with(*names)
        for watch in watches:
            check.assertEqual({watch.next_event().name for _ in names}, names)
    watches.pop().close()
    client.watch("team/", timeout=None)
end
grep -q 'resource=watches limit=1024 who="user:app" largest="user:app"' "$folder"/node?.log || fail "no log names the user"
