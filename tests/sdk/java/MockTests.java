// SPDX-License-Identifier: Apache-2.0
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import lockd.CancelReason;
import lockd.Leader;
import lockd.Lease;
import lockd.LockLostException;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.LockdException;
import lockd.NotAcquiredException;

/** The Java package against scripted gateways. */
final class MockTests {
    private static final LockOptions DEFAULTS = LockOptions.defaults();
    private static final String SECRET = "0123456789abcdef";
    private static final MockGateway.Handler DROP = request -> { };
    private static final MockGateway.Handler RECALL = request -> request.grant(3000, 60_000, 1, true);

    private interface Scenario {
        void run(MockGateway gateway, LockdClient client) throws Exception;
    }

    private MockTests() {
    }

    public static void main(String[] arguments) throws Exception {
        if (arguments.length == 0) {
            Suite.run(MockTests.class);
            return;
        }
        LockdClient client = LockdClient.builder(arguments[1]).build();
        if (arguments[0].equals("exit")) {
            Runtime.getRuntime().addShutdownHook(new Thread(client::close));
            client.lead("a", DEFAULTS, lease -> {
                System.exit(7);
                return null;
            });
            return;
        }
        Suite.fails(NotAcquiredException.class, "", () -> client.acquire("a", DEFAULTS.maxWait(Duration.ofMillis(1))));
    }

    private static void with(Scenario scenario) throws Exception {
        try (MockGateway gateway = new MockGateway();
                LockdClient client = LockdClient.builder(gateway.url() + "/").bearerToken(SECRET + "\n").build()) {
            scenario.run(gateway, client);
        }
    }

    private static int runProgram(String mode, MockGateway gateway) throws Exception {
        Process program = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path"), "MockTests", mode,
                gateway.url()).inheritIO().start();
        try {
            Suite.check(program.waitFor(60, TimeUnit.SECONDS), "the program does not exit");
            return program.exitValue();
        } finally {
            program.destroyForcibly();
        }
    }

    // Waits

    static void testAcquireKeepsItsIdThroughLostResponsesAndPolls() throws Exception {
        with((gateway, client) -> {
            gateway.on("acquire", DROP, MockGateway.Request::queue, request -> request.refuse(503, "BUSY"),
                    request -> request.reply(502, "<html>"), MockGateway.Request::queue,
                    request -> request.reply(200, "{\"held\":true}"), MockGateway.Request::grant);
            LockOptions forever = DEFAULTS.maxWait(ChronoUnit.FOREVER.getDuration());
            Suite.equal(-1L, client.withLock("a", forever, Lease::token));
            Suite.equal(1, gateway.sent("acquire", "request_id").size());
            Suite.equal(List.of("1", "5000"), gateway.sent("acquire", "wait_ms"));
            Suite.equal(List.of(MockGateway.TOKEN), gateway.sent("release", "token"));
            Suite.equal(List.of(), gateway.sent("release", "request_id"));
        });
    }

    static void testAcquireReplacesAnIdThatTheClusterHasCancelled() throws Exception {
        with((gateway, client) -> {
            gateway.on("acquire", request -> request.refuse(409, "CANCELLED"), MockGateway.Request::grant);
            client.acquire("a", DEFAULTS).close();
            Suite.equal(2, gateway.sent("acquire", "request_id").size());
        });
    }

    static void testDelayedGrantIsRenewedBeforeUse() throws Exception {
        with((gateway, client) -> {
            gateway.on("acquire", request -> {
                Thread.sleep(500);
                request.grant(3000, 1000, 1, false);
            }, MockGateway.Request::grant);
            Suite.check(client.withLock("a", DEFAULTS, Lease::isValid), "the lease is invalid");
            Suite.check(gateway.requests("acquire").size() >= 2, "the lease was counted from the response");
        });
    }

    static void testFrozenGatewayAndStalledBodyAreSkipped() throws Exception {
        try (MockGateway frozen = new MockGateway(); MockGateway stalled = new MockGateway();
                MockGateway healthy = new MockGateway();
                LockdClient client = LockdClient.builder(frozen.url(), stalled.url(), healthy.url()).build()) {
            frozen.on("acquire", MockGateway.Request::freeze);
            stalled.on("acquire", request -> {
                request.reply(200, "{");
                request.freeze();
            });
            new Suite.Background(() -> client.withLock("a", DEFAULTS, Lease::token)).get();
            Suite.equal(List.of(MockGateway.TOKEN), healthy.sent("release", "token"));
        }
    }

    static void testInterruptedWaitIsWithdrawnAfterAnOutage() throws Exception {
        with((gateway, client) -> {
            gateway.on("acquire", MockGateway.Request::freeze);
            gateway.on("release", DROP);
            Suite.Background wait = new Suite.Background(() -> client.acquire("a", DEFAULTS.ttl(Duration.ofHours(1))));
            Suite.eventually("the request", () -> !gateway.requests("acquire").isEmpty());
            wait.interrupt();
            Suite.fails(InterruptedException.class, "", wait::get);
            CompletableFuture<String> withdrawn = new CompletableFuture<>();
            gateway.on("release", request -> {
                request.reply(200, "{}");
                withdrawn.complete(request.field("request_id"));
            });
            Suite.equal(gateway.sent("acquire", "request_id"), List.of(Suite.await(withdrawn)));
        });
    }

    static void testTryDoesNotReportAnOutageAsAHeldLock() throws Exception {
        with((gateway, client) -> {
            gateway.on("acquire", request -> request.refuse(409, "HELD"));
            Suite.equal(Optional.empty(), client.tryAcquire("a", DEFAULTS));
            gateway.on("acquire", request -> request.refuse(503, "UNREACHABLE"));
            Suite.equal("UNREACHABLE",
                    Suite.fails(LockdException.class, "cannot acquire a", () -> client.tryAcquire("a", DEFAULTS))
                            .status());
            String id = gateway.sent("acquire", "request_id").get(1);
            Suite.eventually("the withdrawal", () -> gateway.sent("release", "request_id").contains(id));
        });
    }

    static void testProgramWithdrawsBeforeItExits() throws Exception {
        try (MockGateway gateway = new MockGateway()) {
            gateway.on("acquire", MockGateway.Request::queue);
            gateway.on("release", MockGateway.Request::freeze, request -> request.reply(200, "{}"));
            Suite.equal(0, runProgram("time-out", gateway));
            Suite.check(gateway.requests("release").size() >= 2, "the program exited without repeating its withdrawal");
        }
    }

    // Leases

    static void testChangeLearnsTheVersionAfterAMismatch() throws Exception {
        with((gateway, client) -> {
            gateway.on("acquire", request -> request.grant(86_400_000, 80_000_000, 1, false));
            gateway.on("renew", request -> {
                if ("1".equals(request.field("ttl_version"))) {
                    request.refuse(409, "MISMATCH");
                } else {
                    request.grant(86_400_000, 80_000_000, 9, false);
                }
            });
            try (Lease lease = client.acquire("a", DEFAULTS)) {
                lease.setValue("new");
            }
            Suite.equal(List.of("1", "9"), gateway.sent("renew", "ttl_version"));
        });
    }

    static void testReleaseSurvivesALostResponse() throws Exception {
        with((gateway, client) -> {
            gateway.on("release", DROP, request -> request.refuse(409, "NOT_HOLDER"));
            Lease lease = client.acquire("a", DEFAULTS);
            lease.release(Duration.ofNanos(1));
            Suite.equal(List.of("1"), gateway.sent("release", "rest_ms"));
            Suite.equal(CancelReason.CANCELLED, lease.onLoss().getNow(null));
            Suite.fails(LockLostException.class, "was released", () -> lease.setValue("late"));
        });
    }

    static void testReleaseRevealsALoss() throws Exception {
        with((gateway, client) -> {
            gateway.on("release", request -> request.refuse(409, "NOT_HOLDER"));
            Suite.fails(LockLostException.class, "was lost", () -> client.withLock("a", DEFAULTS, Lease::token));
            Suite.fails(LockLostException.class, "was lost", () -> client.lead("a", DEFAULTS, Lease::token));
            Suite.fails(LockLostException.class, "was lost",
                    () -> client.acquire("a", DEFAULTS).release(Duration.ZERO));
        });
    }

    static void testLossIsFinalButTheLeaseIsRenewedForTheDrain() throws Exception {
        with((gateway, client) -> {
            gateway.on("acquire", request -> request.grant(3000, 2500, 1, false));
            gateway.on("renew", MockGateway.Request::freeze);
            Suite.fails(LockLostException.class, "was lost", () -> client.withLock("a", DEFAULTS, lease -> {
                Suite.fails(InterruptedException.class, "", Suite::sleepUntilInterrupted);
                Suite.equal(CancelReason.LOST, Suite.await(lease.onCancel()));
                gateway.on("renew", MockGateway.Request::grant);
                int before = gateway.requests("renew").size();
                Suite.eventually("further renewals", () -> gateway.requests("renew").size() >= before + 2);
                Suite.check(!lease.isValid(), "the lease became valid again");
                return null;
            }));
        });
    }

    static void testBlockedCallbackDelaysNeitherRenewalsNorOtherCallbacks() throws Exception {
        with((gateway, client) -> {
            CompletableFuture<Void> unblock = new CompletableFuture<>();
            try (Lease lease = client.acquire("a", DEFAULTS)) {
                lease.onCancel().cancel(true);
                CompletableFuture<CancelReason> signal = lease.onCancel();
                lease.onCancel().thenRun(unblock::join);
                gateway.on("renew", RECALL);
                Suite.equal(CancelReason.RECALLED, Suite.await(signal));
                gateway.on("renew", request -> request.refuse(409, "RECALLED"));
                Suite.equal(CancelReason.REVOKED, Suite.await(lease.onLoss()));
            } finally {
                unblock.complete(null);
            }
        });
    }

    // Tasks

    static void testDrainingTaskIsInterruptedAgainByALoss() throws Exception {
        with((gateway, client) -> {
            gateway.on("renew", RECALL);
            Suite.fails(LockLostException.class, "was revoked", () -> client.withLock("a", DEFAULTS, lease -> {
                Suite.fails(InterruptedException.class, "", Suite::sleepUntilInterrupted);
                Suite.check(lease.isValid() && lease.isCancelled(), "a recalled lease is valid and cancelled");
                gateway.on("renew", request -> request.refuse(409, "RECALLED"));
                return Suite.sleepUntilInterrupted();
            }));
        });
    }

    static void testRecallDoesNotLookLikeAnInterruptOfTheCaller() throws Exception {
        with((gateway, client) -> {
            gateway.on("renew", RECALL);
            Suite.equal("RECALLED", Suite.fails(LockdException.class, "was recalled",
                    () -> client.withLock("a", DEFAULTS, lease -> Suite.sleepUntilInterrupted())).status());
            Suite.check(!Thread.interrupted(), "the caller was interrupted");
        });
    }

    static void testTaskCanReleaseItsLock() throws Exception {
        with((gateway, client) -> Suite.equal(false, client.lead("a", DEFAULTS, lease -> {
            lease.release(Duration.ofSeconds(5));
            return Thread.interrupted();
        })));
    }

    static void testLeaderCampaignsAgainOnlyAfterACancellation() throws Exception {
        with((gateway, client) -> {
            gateway.on("renew", RECALL);
            AtomicInteger terms = new AtomicInteger();
            Suite.fails(IOException.class, "own failure", () -> client.lead("a", DEFAULTS, lease -> {
                Exception interrupt = Suite.fails(InterruptedException.class, "", Suite::sleepUntilInterrupted);
                throw terms.incrementAndGet() == 1 ? new IllegalStateException(interrupt)
                        : new IOException("own failure");
            }));
            Suite.equal(2, terms.get());
            Suite.check(gateway.requests("release").size() >= 2, "a term did not end with a release");
        });
    }

    static void testInterruptDuringARecallEndsTheLoop() throws Exception {
        with((gateway, client) -> {
            gateway.on("renew", RECALL);
            Thread caller = Thread.currentThread();
            Suite.fails(InterruptedException.class, "", () -> client.lead("a", DEFAULTS, lease -> {
                lease.onCancel().join();
                caller.interrupt();
                return null;
            }));
            Suite.equal(1, gateway.sent("acquire", "request_id").size());
        });
    }

    // Closing

    static void testCloseEndsWaitsAndReleasesAfterTheTask() throws Exception {
        with((gateway, client) -> {
            Lease held = client.acquire("held", DEFAULTS);
            CompletableFuture<Void> started = new CompletableFuture<>();
            Suite.Background leader = new Suite.Background(() -> client.lead("leading", DEFAULTS, lease -> {
                started.complete(null);
                Suite.fails(InterruptedException.class, "", Suite::sleepUntilInterrupted);
                Thread.sleep(300);
                Suite.check(lease.isValid() && !gateway.sent("release", "name").contains("leading"), "early release");
                return null;
            }));
            Suite.await(started);
            gateway.on("acquire", MockGateway.Request::freeze);
            Suite.Background waiter = new Suite.Background(() -> client.acquire("waiting", DEFAULTS));
            Suite.eventually("the wait", () -> gateway.sent("acquire", "name").contains("waiting"));
            client.close();
            Suite.equal(List.of("held", "leading", "waiting"),
                    gateway.sent("release", "name").stream().sorted().toList());
            Suite.check(!held.isValid(), "a lease is valid after close()");
            Suite.equal(null, leader.get());
            Suite.fails(LockdException.class, "closed", waiter::get);
            Suite.fails(LockdException.class, "closed", () -> client.leader("a"));
        });
    }

    static void testTaskCanCloseTheClient() throws Exception {
        with((gateway, client) -> Suite.fails(LockdException.class, "closed",
                new Suite.Background(() -> client.withLock("a", DEFAULTS, lease -> {
                    client.close();
                    return Suite.sleepUntilInterrupted();
                }))::get));
    }

    static void testTaskCanExitAlthoughAShutdownHookClosesTheClient() throws Exception {
        try (MockGateway gateway = new MockGateway()) {
            Suite.equal(7, runProgram("exit", gateway));
            Suite.equal(List.of(MockGateway.TOKEN), gateway.sent("release", "token"));
        }
    }

    // Reads

    static void testLeaderDecodesEveryEscape() throws Exception {
        with((gateway, client) -> {
            gateway.on("election", request -> request.reply(200, "{\"leader\":" + "[".repeat(100_000)),
                    request -> request.reply(200, " {\"candidates\": [{\"token\": \"1\"}], \"leader\": {\"host\": null,"
                            + "\n\"value\": \"\\\"\\\\\\/\\b\\f\\n\\r\\t\\u00e9\\uD83D\\uDD12\", \"token\": \""
                            + MockGateway.TOKEN + "\"}}\n"));
            Leader leader = client.leader("a").orElseThrow();
            Suite.equal(List.of("\"\\/\b\f\n\r\té🔒", -1L, ""), List.of(leader.value(), leader.token(), leader.host()));
        });
    }

    static void testObserverResumesAfterTheLastCompleteEvent() throws Exception {
        with((gateway, client) -> {
            String leader = "data: {\"event\":\"leader\",\"token\":\"5\",\"value\":\"x\"}\n";
            String vacant = "data: {\"event\":\"vacant\",\"token\":null}\n";
            gateway.on("observe",
                    request -> request.reply(200, "retry: 500\n\nid: 7\n" + leader + "\nid: 8\n" + vacant),
                    request -> request.reply(200, ":\n\nid: 1\n\n"),
                    request -> request.reply(200, "id: 9\ndata: {\"event\":\"gap\"}\n\nid: 9\n" + leader + "\nid: 10\n"
                            + vacant + "\n"),
                    request -> request.refuse(403, "DENIED"));
            List<String> seen = new CopyOnWriteArrayList<>();
            Suite.fails(LockdException.class, "text of DENIED",
                    () -> client.observe("a", state -> seen.add(state.map(Leader::value).orElse("none"))));
            Suite.equal(List.of("x", "none"), seen);
            Suite.equal(List.of("0", "7", "1", "10"), gateway.requests("observe").stream()
                    .map(request -> request.exchange.getRequestURI().getQuery().replace("name=a&since=", "")).toList());
        });
    }

    // Configuration

    static void testBearerTokenReachesOnlyTheGateway() throws Exception {
        with((gateway, client) -> {
            try (MockGateway target = new MockGateway()) {
                gateway.on("acquire", request -> {
                    request.exchange.getResponseHeaders().add("Location", target.url() + "/v1/lease/acquire");
                    request.reply(307, SECRET);
                });
                Exception error = Suite.fails(LockdException.class, "307", () -> client.acquire("a", DEFAULTS));
                Suite.check(!error.toString().contains(SECRET), error);
                Suite.equal(List.of(), target.requests("acquire"));
            }
            Suite.equal("Bearer " + SECRET,
                    gateway.requests("acquire").get(0).exchange.getRequestHeaders().getFirst("Authorization"));
            Exception error = Suite.fails(IllegalArgumentException.class, "bearer token",
                    () -> LockdClient.builder(gateway.url()).bearerToken(SECRET + "\nx"));
            Suite.check(!error.toString().contains(SECRET), error);
        });
    }

    static void testInvalidSettingsAreRejected() throws Exception {
        for (String url : List.of("", "localhost:7680", "ftp://localhost", "http://", "http://localhost/?a", "a b")) {
            Suite.fails(IllegalArgumentException.class, "invalid gateway URL", () -> LockdClient.builder(url));
        }
        Suite.fails(IllegalArgumentException.class, "no gateway", () -> LockdClient.builder());
        Suite.fails(IllegalArgumentException.class, "credentials", () -> LockdClient.builder("http://a:b@localhost"));
        with((gateway, client) -> {
            Suite.fails(IllegalArgumentException.class, "half of the TTL",
                    () -> client.acquire("a", DEFAULTS.safetyMargin(Duration.ofSeconds(2))));
            Suite.eventually("the withdrawal", () -> !gateway.sent("release", "request_id").isEmpty());
        });
    }
}
