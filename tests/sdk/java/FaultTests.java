// SPDX-License-Identifier: Apache-2.0
import java.lang.reflect.Method;
import java.net.http.HttpClient;
import java.nio.channels.spi.AbstractInterruptibleChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.logging.Logger;
import lockd.CancelReason;
import lockd.FakeLease;
import lockd.Lease;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.LockdException;

/** Holders in a process that lacks a resource or has faulty hooks, and the reports of their losses. */
final class FaultTests {
    private static final LockOptions DEFAULTS = LockOptions.defaults();
    private static final Logger LOGGER = Logger.getLogger("lockd");
    private static final MockGateway.Answer OUTAGE = new MockGateway.Answer(503, "");

    private FaultTests() {
    }

    public static void main(String[] arguments) throws Exception {
        Suite.run(FaultTests.class);
    }

    private static void runProgram(String check, String fault) throws Exception {
        try (MockGateway gateway = new MockGateway()) {
            Process program = new ProcessBuilder("prlimit", "--nofile=256",
                    Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-Xmx12m", "-XX:-UseTLAB",
                    "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-cp",
                    System.getProperty("java.class.path"), "FaultProgram", gateway.url(), check, fault)
                    .inheritIO().start();
            try {
                Suite.equal(0, Suite.await(program.onExit()).exitValue());
            } catch (TimeoutException hang) {
                // The JVM prints the stacks of its threads, for which it needs no descriptor.
                new ProcessBuilder("sh", "-c", "kill -QUIT " + program.pid()).inheritIO().start().waitFor();
                program.waitFor(5, TimeUnit.SECONDS);
                throw hang;
            } finally {
                program.destroyForcibly();
            }
        }
    }

    static void testSignalNeedsNoMemory() throws Exception {
        runProgram("signal", "memory");
    }

    static void testSignalNeedsNoThread() throws Exception {
        runProgram("signal", "threads");
    }

    static void testSignalNeedsNoDescriptor() throws Exception {
        runProgram("signal", "descriptors");
    }

    static void testRenewalResumesWithMemory() throws Exception {
        runProgram("renewal", "memory");
    }

    static void testRenewalResumesWithThreads() throws Exception {
        runProgram("renewal", "threads");
    }

    static void testRenewalResumesWithDescriptors() throws Exception {
        runProgram("renewal", "descriptors");
    }

    static void testRenewalResumesAfterAnErrorInEachStep() throws Exception {
        runProgram("renewal", "loop");
    }

    static void testHttpClientThatEndsBeforeItsFirstResponseIsReplaced() throws Exception {
        try (MockGateway gateway = new MockGateway(); LockdClient client = LockdClient.builder(gateway.url())
                .httpClient(HttpClient.Builder::build).build()) {
            for (Thread thread : Thread.getAllStackTraces().keySet()) {
                if (thread.getName().endsWith("SelectorManager")) {
                    thread.interrupt();
                    thread.join();
                }
            }
            new Suite.Background(() -> client.withLock("a", DEFAULTS, Lease::token)).get();
        }
    }

    static void testBlockedCallbackOrInterruptDelaysNoOtherLock() throws Exception {
        CompletableFuture<Void> unblock = new CompletableFuture<>();
        AtomicInteger blocked = new AtomicInteger();
        Runnable block = () -> {
            blocked.incrementAndGet();
            unblock.join();
        };
        class Channel extends AbstractInterruptibleChannel {
            Void use(Lease lease) {
                lease.onLoss().thenRun(block);
                begin();
                ((FakeLease) lease).signal(CancelReason.LOST);
                return unblock.join();
            }

            @Override
            protected void implCloseChannel() {
                block.run();
            }
        }
        try {
            for (int i = 0; i < 3; i++) {
                new Suite.Background(() -> new FakeClient().withLock("a", DEFAULTS, new Channel()::use));
            }
            Suite.eventually("three callbacks and interrupts", () -> blocked.get() == 6);
        } finally {
            unblock.complete(null);
        }
    }

    static void testHookAndCallbackThatWaitForALockDelayNoRenewal() throws Exception {
        CompletableFuture<LockdClient> shared = new CompletableFuture<>();
        AtomicInteger steps = new AtomicInteger();
        Runnable call = () -> {
            try {
                steps.incrementAndGet();
                shared.join().withLock("busy", DEFAULTS, lease -> steps.incrementAndGet());
            } catch (LockdException | InterruptedException error) {
                throw new AssertionError(error);
            }
        };
        try (MockGateway gateway = new MockGateway(); LockdClient client = connect(gateway, false, error -> {
            if (error.contains("503")) {
                call.run();
            }
        })) {
            shared.complete(client);
            gateway.always.put("acquire busy", new MockGateway.Answer(202, "{\"held\":false}"));
            gateway.once.put("renew a", OUTAGE);
            Lease held = client.acquire("a", DEFAULTS);
            Lease lost = client.acquire("b", DEFAULTS);
            lost.onLoss().thenRun(call);
            gateway.always.put("renew b", MockGateway.conflict("NOT_HOLDER"));
            Suite.eventually("both calls", () -> steps.get() == 2);
            long renewals = client.leader("a").orElseThrow().token();
            Suite.eventually("renewals", () -> client.leader("a").orElseThrow().token() > renewals + 2);
            gateway.always.clear();
            Suite.eventually("both grants", () -> steps.get() == 4);
            held.close();
            lost.close();
        }
    }

    // Reports

    private static LockdClient connect(MockGateway gateway, boolean logs, Consumer<String> sink) throws Exception {
        LOGGER.setFilter(entry -> {
            sink.accept(entry.getMessage());
            return false;
        });
        LockdClient.Builder builder = LockdClient.builder(gateway.url());
        return (logs ? builder : builder.onError(error -> sink.accept(error.getMessage()))).build();
    }

    /** The sink blocks during all terms, with a full backlog, and then throws for each loss. */
    static void testLeaderReportsEachLossOnceToAFaultyHookOrLogger() throws Exception {
        for (boolean logs : List.of(false, true)) {
            List<String> losses = new CopyOnWriteArrayList<>();
            CompletableFuture<Void> unblock = new CompletableFuture<>();
            try (MockGateway gateway = new MockGateway(); LockdClient client = connect(gateway, logs, message -> {
                unblock.join();
                if (message.startsWith("the lock")) {
                    losses.add(message);
                    Thread.currentThread().setUncaughtExceptionHandler((thread, expected) -> { });
                    throw new StackOverflowError();
                }
            })) {
                fillBacklog(client);
                List<MockGateway.Answer> endings = new ArrayList<>(List.of(MockGateway.conflict("NOT_HOLDER"),
                        new MockGateway.Answer(200, "{\"token\":\"7\",\"ttl_ms\":1,\"lease_ms\":1,\"recalled\":true}"),
                        MockGateway.conflict("RECALLED")));
                client.lead("a", DEFAULTS, lease -> {
                    gateway.once.put("renew a", OUTAGE);
                    Suite.eventually("a failed renewal", gateway.once::isEmpty);
                    if (endings.isEmpty()) {
                        return null;
                    }
                    gateway.always.put("renew a", endings.remove(0));
                    try {
                        return Suite.sleepUntilInterrupted();
                    } finally {
                        gateway.always.clear();
                    }
                });
                unblock.complete(null);
                Suite.eventually("two reports", () -> losses.size() >= 2);
                Suite.equal(List.of(earlyEnd(gateway), "the lock a was revoked"), losses);
            }
        }
    }

    static void testAcquireReportsEachLossOnceDespiteTheRateLimit() throws Exception {
        List<String> log = new CopyOnWriteArrayList<>();
        try (MockGateway gateway = new MockGateway(); LockdClient client = connect(gateway, true, log::add)) {
            fillBacklog(client);
            gateway.always.put("acquire b", new MockGateway.Answer(202, "{\"held\":false}"));
            gateway.once.put("acquire a", MockGateway.conflict("RECALLED"));
            gateway.once.put("renew a", MockGateway.conflict("NOT_HOLDER"));
            Suite.Background call = new Suite.Background(
                    () -> client.withLock("a", DEFAULTS.moreNames("b"), Lease::token));
            Suite.eventually("the loss", () -> log.contains(earlyEnd(gateway)));
            gateway.always.clear();
            call.get();
            // This grant is usable for only 1 ms, and the repeated request gets another one.
            gateway.once.put("acquire c", new MockGateway.Answer(200,
                    "{\"token\":\"6\",\"ttl_ms\":500,\"lease_ms\":101}"));
            client.withLock("c", DEFAULTS, Lease::token);
            String late = "the lock c was lost: its lease was not renewed in time, because the grant arrived late";
            Suite.eventually("the late grant", () -> log.contains(late));
            Suite.equal(List.of("cannot acquire a: " + gateway.url() + ": the cause", earlyEnd(gateway), late),
                    log.stream().filter(line -> line.matches(".*(the cause|lost).*")).toList());
        }
    }

    static void testLossNamesAStarvedEventLoop() throws Exception {
        CompletableFuture<Void> unblock = new CompletableFuture<>();
        try (MockGateway gateway = new MockGateway(); LockdClient client = connect(gateway, false, error -> { })) {
            for (String request : List.of("acquire a", "renew a")) {
                gateway.always.put(request,
                        new MockGateway.Answer(200, "{\"token\":\"7\",\"ttl_ms\":10000,\"lease_ms\":10000}"));
            }
            Executor loop = (Executor) FaultProgram.field("Threads", "LOOP").get(null);
            Lease lease = client.acquire("a", DEFAULTS);
            loop.execute(unblock::join);
            Suite.await(lease.onLoss());
            unblock.complete(null);
            lease.release(Duration.ZERO);
            Suite.check(false, "the release reports no loss");
        } catch (LockdException loss) {
            Suite.check(loss.getMessage().contains("this process did not run"), loss.getMessage());
        } finally {
            unblock.complete(null);
        }
    }

    static void testLogEscapesControls() throws Exception {
        List<String> log = new CopyOnWriteArrayList<>();
        try (MockGateway gateway = new MockGateway(); LockdClient client = connect(gateway, true, log::add)) {
            String refusal = MockGateway.conflict("RECALLED").body().replace("the cause", "x\\u2028\\u202e");
            gateway.once.put("acquire a", new MockGateway.Answer(409, refusal));
            client.withLock("a", DEFAULTS, Lease::token);
            Suite.eventually("the escapes", () -> log.toString().contains("x\\u2028\\u202e"));
        }
    }

    private static String earlyEnd(MockGateway gateway) {
        return "the lock a was lost: the cluster ended the grant early: " + gateway.url() + ": the cause";
    }

    private static void fillBacklog(LockdClient client) throws Exception {
        Object gateways = FaultProgram.field("GatewayClient", "gateways").get(client);
        Object errors = FaultProgram.field("Gateways", "errors").get(gateways);
        Method report = errors.getClass().getDeclaredMethod("report", LockdException.class);
        report.setAccessible(true);
        for (int i = 0; i < 5000; i++) {
            report.invoke(errors, new LockdException("UNREACHABLE", "another error", null));
        }
    }
}
