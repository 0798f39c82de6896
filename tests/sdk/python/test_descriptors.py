# SPDX-License-Identifier: Apache-2.0
"""A program has more waiters than descriptors."""
import asyncio
import unittest

import lockd.aio
from gateway_fixture import LONG_TTL, GatewayTest, https
from lockd.core.clock import now
from lockd.web import waiters as local
from lockd.web.descriptors import Budget
from lockd.web.window import Window
from processes import PATIENCE
from proxy import Relay

PROLOGUE = """
import asyncio, contextlib, lockd, lockd.aio, os, resource, time, unittest
from concurrent.futures import ThreadPoolExecutor
from processes import PATIENCE, eventually
resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))
raises = unittest.TestCase().assertRaises
"""


class Waiters(GatewayTest):
    def test_tasks_keep_their_order_and_can_give_up(self):
        self.run_program("""
            async def main():
                async def work(number):
                    async with client.lock(name):
                        order.append(number)
                async def await_waiters(count):
                    while (await client.holder(name, timeout=PATIENCE)).waiting != count:
                        await asyncio.sleep(0.01)
                order, tasks = [], []
                async with lockd.aio.Client() as client:
                    async with client.lock(name, ttl=600):
                        for group in range(14):
                            tasks += [asyncio.create_task(work(group)) for _ in range(5)]
                            await await_waiters(len(tasks))
                        lockd.web.waiters._QUEUED_PER_LONG_POLL = 1  # further calls wait in the client
                        tasks += [asyncio.create_task(work(14)) for _ in range(3)]
                        open(os.devnull).close()
                        async with client.lock(name + "/free", wait=0, timeout=PATIENCE):
                            pass
                        with raises(lockd.WaitExpired):
                            await client.acquire_lease(name, wait=0.2, timeout=PATIENCE)
                        with raises(lockd.Deadline):
                            await client.acquire_lease(name, timeout=0.2)
                        for index in 0, 40, -1:
                            tasks.pop(index).cancel()
                        await await_waiters(68)
                    await asyncio.gather(*tasks)
                assert order == sorted(order) and len(order) == 70, order
            asyncio.run(main())
        """, first=PROLOGUE)

    def test_threads_of_several_clients_wait_for_different_locks(self):
        self.run_program("""
            def work(number):
                with clients[number % 3].lock(f"{name}/{number}"):
                    pass
            clients, pool = [lockd.Client() for _ in range(3)], ThreadPoolExecutor(70)
            leases = [clients[0].acquire_lease(f"{name}/{number}", ttl=600) for number in range(70)]
            calls = [pool.submit(work, number) for number in range(70)]
            for lease in leases:
                eventually(lambda: clients[0].holder(lease.name, timeout=PATIENCE).waiting)
            for lease, call in zip(leases[:-3:-1], calls[::-1]):  # all long polls are in use for other locks
                lease.release(timeout=PATIENCE)
                call.result()
            for lease in leases[:-2]:
                lease.release(timeout=PATIENCE)
            for call in calls:
                call.result()
        """, first=PROLOGUE)

    def test_a_holder_takes_a_connection_from_the_waiters_if_the_program_leaves_none(self):
        self.enter(self.client.lock(self.name, ttl=LONG_TTL))
        for waiters in 0, 1, 4:  # the first of them borrows the connection of the holders
            self.run_program(f"""
                with ThreadPoolExecutor(4) as pool, lockd.Client() as client, lockd.Client() as reader:
                    lease = client.acquire_lease(name + "/held", ttl=600)
                    for _ in range({waiters}):
                        pool.submit(client.lock, name)
                    eventually(lambda: reader.holder(name, timeout=PATIENCE).waiting == {waiters})
                    with contextlib.suppress(OSError):
                        while True:
                            os.dup(1)
                    lease.renew(timeout=25)  # before idle connections are closed
                    lease.release(timeout=PATIENCE)
            """, first=PROLOGUE)


class Handshakes(GatewayTest):
    def test_waiters_share_scarce_connections(self):
        async def main():
            async with lockd.aio.Client(relay.url) as client:
                calls = [asyncio.ensure_future(client.lock(self.name).__aenter__()) for _ in range(60)]
                await asyncio.to_thread(self.await_waiters, 60)
                self.assertLess(len(relay.arrivals), 15)
                for call in calls:
                    call.cancel()
                await asyncio.wait(calls, timeout=PATIENCE)

        self.enter(self.client.lock(self.name, ttl=LONG_TTL))
        relay = self.enter(Relay(https.port, per_second=2))
        asyncio.run(main(), debug=False)


class LocalOrder(unittest.IsolatedAsyncioTestCase):
    async def test_an_answer_from_before_a_pause_confirms_no_position(self):
        queues = local.Waiters(budget := Budget())
        self.addCleanup(budget.update, False)
        with queues.enter("a", 600) as paused, queues.enter("a", 600) as other:
            for waiter, age in (paused, 601), (other, 0), (paused, 0), (other, 0):
                queues.note_queued(waiter, now() - age)
            self.assertEqual(list(queues._first("a", 2)), [other, paused])


class Lanes(unittest.TestCase):
    def test_take_turns_and_keep_their_order(self):
        async def admit(keys):
            window, order = Window(1), []
            for key in keys:
                window.enter(key, lambda key=key: order.append(key), lane=key[0])
            window.leave("a3")
            for key in order:
                window.leave(key)
            return order

        self.assertEqual(asyncio.run(admit("a1 a2 a3 a4 a5 b1 b2".split())), "a1 a2 b1 a4 b2 a5".split())
