# SPDX-License-Identifier: Apache-2.0
"""Each client library behaves on lockd-redis as it does on Redis, and keeps its lock through a failover."""
import os
import re
import subprocess

from driver import PYTHON, WITHOUT_SENTINEL, all_drivers, key_of, run_each
from fixture import FOLDER, SELECTED, RedisServer, SecuredGateway, start_secured_cluster, take_port
from processes import PATIENCE, eventually, run_tests

TTL = 900  # seconds; no lock expires unless the test shortens it

cluster, redis = start_secured_cluster(), RedisServer()


def start_gateway(*options):
    return SecuredGateway(cluster, *options, serves_tls=False)  # the drivers have no settings for TLS


def expect(driver, answer, *allowed):
    assert answer in allowed, f"{driver.library} answers {answer!r} instead of {allowed}"


def can_extend(driver):
    return not driver.library.startswith("laravel")


def check_lock(driver, server):
    name, key = driver.library, key_of(driver.library)
    with server.connect() as observer:
        expect(driver, driver.acquire("first", name, TTL), "yes")
        assert 0 < observer("TTL", key) <= TTL + 1, name
        expect(driver, driver.acquire("second", name, TTL), "no")
        if can_extend(driver):
            assert observer("EXPIRE", key, TTL // 3) == 1, name
            expect(driver, driver("extend", "first"), "yes")
            assert observer("TTL", key) > TTL // 2, name
        expect(driver, driver("release", "first"), "yes")
        assert observer("EXISTS", key) == 0, name

        # A waiter gets an expired lock, and the former holder can neither extend nor release it.
        expect(driver, driver.acquire("first", name, TTL), "yes")
        first_value = observer("GET", key)
        assert observer("PEXPIRE", key, 500) == 1, name
        expect(driver, driver.acquire("second", name, TTL, wait=PATIENCE), "yes")
        second_value = observer("GET", key)
        assert second_value not in (first_value, None), name
        if can_extend(driver):
            expect(driver, driver("extend", "first"), "no")
        # redis-semaphore does not report the result of a release.
        expect(driver, driver("release", "first"), "yes" if name == "redis-semaphore" else "no")
        assert observer("GET", key) == second_value, name
        expect(driver, driver("release", "second"), "yes")
        assert observer("EXISTS", key) == 0, name


def check_libraries(server):
    with all_drivers([server]) as drivers:
        run_each(lambda driver: check_lock(driver, server), drivers)


def run_tooz_tests(server):
    """Returns the names of the tests that passed and of those that failed. With every Redis server, tooz skips the
    tests of shared locks, and one test fails on Python 3.13."""
    url = f"redis://:{server.password}@127.0.0.1:{server.port}?timeout={TTL}"
    result = subprocess.run([*PYTHON, "-m", "unittest", "-v", "-k", "*TestAPI.*lock*",
                             "tooz.tests.test_coordination"], capture_output=True, text=True, cwd=FOLDER,
                            env={**os.environ, "TOOZ_TEST_URL": url})
    failed = re.findall(r"^(?:ERROR|FAIL): (\w+)", result.stderr, re.MULTILINE)
    assert failed in ([], ["test_lock_context_manager_acquire_argument"]), result.stderr
    assert result.returncode == len(failed), result.stderr
    return re.findall(r"(test_\w+)\)? \.\.\. ok$", result.stderr, re.MULTILINE), failed


def test_on_redis():
    check_libraries(redis)


def test_on_lockd():
    with start_gateway() as gateway:
        check_libraries(gateway)


def test_laravel_gets_the_lock_or_an_exception():
    """Laravel's scheduler locks for 24 hours, and its unique jobs set no TTL."""
    with start_gateway() as gateway, all_drivers([gateway]) as drivers:
        for driver in drivers:
            if driver.library.startswith("laravel"):
                expect(driver, driver.acquire("first", f"day-{driver.library}", 24 * 3600), "yes")
                answer = driver.acquire("first", f"unique-{driver.library}", 0)
                assert answer.startswith("error") and "needs a TTL" in answer, f"{driver.library}: {answer}"


def test_tooz_own_tests():
    with start_gateway() as gateway:
        passed, failed = run_tooz_tests(gateway)
    assert len(passed) >= 15 and (passed, failed) == run_tooz_tests(redis), (passed, failed)
    print(f"{len(passed)} tests of tooz pass on both servers")


def first_answer(attempt):
    """A library may report errors until it has found a working gateway."""
    answers = []
    eventually(lambda: answers.append(attempt()) or not answers[-1].startswith("error"), lambda: answers[-1])
    return answers[-1]


def test_sentinel_failover():
    """The first gateway cannot reach the cluster. The second is killed together with the leader."""
    def acquire(driver):
        expect(driver, first_answer(lambda: driver.acquire("first", f"failover-{driver.library}", TTL)), "yes")

    def check_kept(driver):
        name = f"failover-{driver.library}"
        expect(driver, first_answer(lambda: driver.acquire("second", name, TTL)), "no")
        if can_extend(driver):
            expect(driver, driver("extend", "first"), "yes")
        expect(driver, driver("release", "first"), "yes")
        expect(driver, driver.acquire("second", name, TTL), "yes")

    isolated = start_gateway(f"--endpoints=127.0.0.1:{take_port()}", "--timeout=200ms")
    second = start_gateway(f"--listen=127.0.0.1:{take_port()}")
    with isolated, start_gateway() as third, all_drivers([isolated, second, third]) as drivers:
        run_each(acquire, drivers)
        with second.connect() as observer:
            connections = int(re.search(rb"connected_clients:(\d+)", observer("INFO"))[1])
        assert connections > sum(driver.library != WITHOUT_SENTINEL for driver in drivers), connections
        second.process.kill()
        cluster.leader().kill()
        run_each(check_kept, drivers)


run_tests(globals(), SELECTED)
