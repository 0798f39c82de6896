// SPDX-License-Identifier: Apache-2.0
import static java.nio.charset.StandardCharsets.US_ASCII;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.CookieManager;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import lockd.CancelReason;
import lockd.Leader;
import lockd.Lease;
import lockd.LeaseLock;
import lockd.LockLostException;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.LockdException;
import lockd.NotAcquiredException;
import lockd.SkippedException;

/**
 * The Java package against real gateways. The argument is the URL of one that accepts client certificates. The name
 * gateway.test has the addresses 127.0.0.2, where nothing listens, and 127.0.0.1.
 */
final class GatewayTests {
    private static final LockOptions DEFAULTS = LockOptions.defaults().ttl(Duration.ofMinutes(10));
    private static final Duration DAY = Duration.ofDays(1);
    private static final Duration LONGEST = Duration.ofDays(31).minusMillis(1);

    private static final String HTTP_URL = System.getenv("LOCKD_GATEWAYS").split(",")[0];

    private static LockdClient client;
    private static String httpsUrl;

    private GatewayTests() {
    }

    public static void main(String[] arguments) throws Exception {
        httpsUrl = arguments[0];
        client = builder(HTTP_URL + "/").build();
        Suite.run(GatewayTests.class);
        client.close();
    }

    static LockdClient.Builder builder(String url) {
        return LockdClient.builder(url).bearerToken(System.getenv("LOCKD_BEARER_TOKEN") + "\n");
    }

    private static int runExitProgram(String mode, String url) throws Exception {
        Process program = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-cp", System.getProperty("java.class.path"),
                "ExitProgram", mode, url).inheritIO().start();
        try {
            return Suite.await(program.onExit()).exitValue();
        } finally {
            program.destroyForcibly();
        }
    }

    // Requests

    static void testTextIsUnchanged() throws Exception {
        for (String name : List.of("a \"b\" \\c+d%20&since=1#?/../é🔒", "🔒".repeat(128), "\\u0041")) {
            List<String> seen = new CopyOnWriteArrayList<>();
            Suite.Background observer = new Suite.Background(() -> {
                client.observe(name, state -> seen.add(state.map(Leader::value).orElse("none")));
                return null;
            });
            Suite.eventually("the first event", () -> !seen.isEmpty());
            String longest = "\"🔒\\é".repeat(512);
            try (Lease lease = client.acquire(name, DEFAULTS.value(name).label("é".repeat(128)))) {
                Leader leader = client.leader(name).orElseThrow();
                Suite.equal(List.of(name, lease.token(), "service"),
                        List.of(leader.value(), leader.token(), leader.owner()));
                lease.setValue(longest);
                lease.setValue("");
            }
            Suite.eventually("all events", () -> seen.size() >= 5);
            Suite.equal(List.of("none", name, longest, "", "none"), seen);
            observer.interrupt();
            Suite.fails(InterruptedException.class, "", observer::get);
        }
    }

    static void testLongestDurationsAreAccepted() throws Exception {
        Lease lease = client.acquire("long", DEFAULTS.ttl(DAY).maxWait(DAY).lockDelay(LONGEST).maxHold(LONGEST));
        Suite.equal(Optional.empty(), client.tryAcquire("long", DEFAULTS));
        lease.release(LONGEST);
        Suite.equal("RESTING", Suite.fails(NotAcquiredException.class, "",
                () -> client.acquire("long", DEFAULTS.failOnCooldown(true))).status());
        Suite.equal("WAIT_EXPIRED", Suite.fails(NotAcquiredException.class, "",
                () -> client.acquire("long", DEFAULTS.maxWait(Duration.ofMillis(100)))).status());
    }

    static void testOneLeaseStandsForSeveralNames() throws Exception {
        Lease lease = client.acquire("group/b", DEFAULTS.moreNames("group/c", "group/a"));
        Suite.equal(List.of("group/b", lease.token(), 3),
                List.of(lease.name(), lease.tokens().get("group/b"), lease.tokens().size()));
        lease.setValue("changed");
        for (Map.Entry<String, Long> token : lease.tokens().entrySet()) {
            Leader holder = client.leader(token.getKey()).orElseThrow();
            Suite.equal(List.of(token.getValue(), "changed"), List.of(holder.token(), holder.value()));
        }
        Suite.fails(LockdException.class, "invalid", () -> lease.release(LONGEST.plus(DAY)));
        Suite.check(lease.isValid(), "an invalid cooldown has ended the lease");
        lease.release(DAY);
        Suite.equal(CancelReason.CANCELLED, Suite.await(lease.onLoss()));
        for (String name : lease.tokens().keySet()) {
            Suite.equal("RESTING", Suite.fails(NotAcquiredException.class, "",
                    () -> client.acquire(name, DEFAULTS.failOnCooldown(true))).status());
        }
    }

    static void testFailedJobStartsItsCooldownUnlessItReleasesWithoutOne() throws Exception {
        LockOptions daily = DEFAULTS.oncePer(LONGEST);
        client.withLock("daily", daily, lease -> {
            lease.release(Duration.ZERO);
            return null;
        });
        Suite.fails(IOException.class, "failure", () -> client.withLock("daily", daily, lease -> {
            throw new IOException("failure");
        }));
        Suite.fails(SkippedException.class, "daily", () -> client.withLock("daily", daily, Lease::token));
        Suite.equal(Optional.empty(), client.tryAcquire("daily", daily));
    }

    static void testMaxHoldRecallsTheLock() throws Exception {
        // The recall arrives with a renewal, so this holder has the default TTL.
        try (Lease lease = client.acquire("limited", LockOptions.defaults().maxHold(Duration.ofMillis(100)))) {
            Suite.equal(CancelReason.RECALLED, Suite.await(lease.onCancel()));
        }
    }

    static void testInvalidRequestsGetTheGatewaysMessage() throws Exception {
        Suite.fails(LockdException.class, "name", () -> client.lead("", DEFAULTS, Lease::token));
        Suite.fails(LockdException.class, "ttl_ms", () -> client.acquire("a", DEFAULTS.ttl(DAY.plusMillis(1))));
        Suite.fails(LockdException.class, "delay_ms", () -> client.acquire("a", DEFAULTS.lockDelay(DAY.negated())));
        Suite.fails(LockdException.class, "JSON", () -> client.acquire("\ud800", DEFAULTS));
        Suite.fails(IllegalArgumentException.class, "surrogate", () -> client.leader("\ud800"));
        Lease lease = client.acquire("a", DEFAULTS);
        Suite.fails(LockdException.class, "value", () -> lease.setValue("x".repeat(4097)));
        Suite.check(lease.isValid(), "an invalid value has ended the lease");
        Suite.fails(LockdException.class, "cooldown", () -> lease.release(Duration.ofNanos(-1)));
        lease.close();
        Suite.fails(LockLostException.class, "was released", () -> lease.setValue("late"));
    }

    /** lockd-web uses neither these escapes nor such a token, so the test has its own server. */
    static void testJsonIsDecodedInFull() throws Exception {
        List<String> bodies = new CopyOnWriteArrayList<>(List.of("{\"leader\":" + "[".repeat(100_000),
                " {\"later\": [{\"a\": -1.5e3}, null], \"leader\": {\"host\": null,\n"
                        + "\"token\": \"18446744073709551615\","
                        + " \"value\": \"\\\"\\\\\\/\\b\\f\\n\\r\\t\\u00e9\\uD83D\\uDD12\"}}\n"));
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/", exchange -> {
            try (exchange) {
                exchange.sendResponseHeaders(200, 0);
                exchange.getResponseBody().write(
                        (bodies.size() > 1 ? bodies.remove(0) : bodies.get(0)).getBytes(US_ASCII));
            }
        });
        server.start();
        try (LockdClient reader = builder("http://127.0.0.1:" + server.getAddress().getPort()).build()) {
            Leader leader = reader.leader("a").orElseThrow();
            Suite.equal(List.of("\"\\/\b\f\n\r\té🔒", -1L, ""),
                    List.of(leader.value(), leader.token(), leader.host()));
        } finally {
            server.stop(0);
        }
    }

    // Threads

    static void testNothingDependsOnTheCommonPool() throws Exception {
        int size = ForkJoinPool.getCommonPoolParallelism();
        Suite.check(size > 1, "with one thread, futures do not use the common pool");
        CountDownLatch done = new CountDownLatch(1);
        for (int i = 0; i < 2 * size; i++) {
            ForkJoinPool.commonPool().submit(() -> done.await(10, TimeUnit.MINUTES));
        }
        try {
            LockOptions recalled = LockOptions.defaults().maxHold(Duration.ofMillis(100));
            Suite.fails(LockdException.class, "was recalled", new Suite.Background(
                    () -> client.withLock("pool", recalled, lease -> Suite.sleepUntilInterrupted()))::get);
            Suite.fails(LockdException.class, "name", new Suite.Background(() -> {
                client.observe("", state -> { });
                return null;
            })::get);
        } finally {
            done.countDown();
        }
    }

    static void testHeldLocksNeedNoThreads() throws Exception {
        List<Lease> leases = new ArrayList<>();
        for (int i = 0; i < 200; i++) {
            leases.add(client.acquire("many/" + i, DEFAULTS.ttl(DAY)));
        }
        Suite.eventually("fewer threads than locks", () -> Thread.activeCount() < leases.size() / 2);
        leases.forEach(Lease::close);
    }

    static void testWaitersNeedNoThreads() throws Exception {
        HttpClient http = HttpClient.newHttpClient();
        HttpRequest read = HttpRequest.newBuilder(URI.create(HTTP_URL + "/v1/lock?name=crowded"))
                .header("Authorization", "Bearer " + System.getenv("LOCKD_BEARER_TOKEN")).build();
        List<Suite.Background> waiters = new ArrayList<>();
        try (Lease held = client.acquire("crowded", DEFAULTS)) {
            for (int i = 0; i < 100; i++) {
                waiters.add(new Suite.Background(() -> client.withLock(held.name(), DEFAULTS, lease -> 0)));
            }
            Suite.eventually("all calls wait",
                    () -> http.send(read, BodyHandlers.ofString()).body().contains("\"waiting\":100"));
            Suite.eventually("fewer threads than waiters", () -> Thread.getAllStackTraces().keySet().stream()
                    .filter(thread -> thread.getName().startsWith("lockd-")).count() < waiters.size() / 2);
        }
        for (Suite.Background waiter : waiters) {
            waiter.get();
        }
    }

    static void testThreadDoesNotWaitForItself() throws Exception {
        new Suite.Background(() -> client.withLock("self", DEFAULTS, lease -> {
            Suite.fails(IllegalStateException.class, "already holds", () -> client.acquire("self", DEFAULTS));
            Suite.equal(Optional.empty(), client.tryAcquire("self", DEFAULTS));
            lease.close();
            return client.withLock("self", DEFAULTS, Lease::token);
        })).get();
    }

    static void testReentrantLockExcludesOtherThreads() throws Exception {
        LeaseLock lock = client.reentrantLock("reentrant", DEFAULTS);
        lock.lock();
        lock.lock();
        long token = lock.lease().token();
        Suite.equal(token, client.leader("reentrant").orElseThrow().token());
        lock.unlock();
        Suite.equal(false, new Suite.Background(() -> lock.tryLock() || lock.tryLock(50, TimeUnit.MILLISECONDS)).get());
        Suite.Background next = new Suite.Background(() -> {
            lock.lock();
            try {
                return List.of(lock.lease().token() > token, Thread.interrupted());
            } finally {
                lock.unlock();
            }
        });
        next.interrupt();
        lock.unlock();
        Suite.equal(List.of(true, true), next.get());
    }

    static void testThreadsOfOneClientExcludeEachOther() throws Exception {
        AtomicInteger inside = new AtomicInteger();
        List<Suite.Background> threads = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            threads.add(new Suite.Background(() -> client.withLock("shared", DEFAULTS, lease -> {
                inside.incrementAndGet();
                lease.setValue("busy");
                return inside.decrementAndGet();
            })));
        }
        for (Suite.Background thread : threads) {
            Suite.equal(0, thread.get());
        }
    }

    /** Under a CPU limit, further handshakes make all requests overdue, and those would start further handshakes. */
    static void testOverdueRequestsStartFewHandshakes() throws Exception {
        List<Socket> peers = new CopyOnWriteArrayList<>();
        try (ServerSocket server = new ServerSocket(0, 256, InetAddress.getByName("127.0.0.1"));
                LockdClient starved = builder("https://127.0.0.1:" + server.getLocalPort()).build()) {
            new Suite.Background(() -> {
                while (true) {
                    peers.add(server.accept());
                }
            });
            long beganNs = System.nanoTime();
            for (int i = 0; i < 100; i++) {
                new Suite.Background(() -> starved.acquire("a", DEFAULTS));
            }
            Suite.eventually("a handshake gives up its place", () -> peers.size() > 3);
            Thread.sleep(1500);
            int count = peers.size();
            long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - beganNs);
            Suite.check(count <= 4 + 2 * seconds, count + " handshakes in " + seconds + " s");
        } finally {
            for (Socket peer : peers) {
                peer.close();
            }
        }
    }

    /** A new JVM under a CPU limit needs more than 5 s for its first request. */
    static void testPeriodicJobGivesASlowRequestItsWaitLimit() throws Exception {
        CompletableFuture<Void> warm = new CompletableFuture<>();
        try (LockdClient cold = builder(HTTP_URL).httpClient(http -> http.cookieHandler(new CookieManager() {
            @Override
            public Map<String, List<String>> get(URI uri, Map<String, List<String>> headers) {
                warm.completeOnTimeout(null, 6, TimeUnit.SECONDS).join();
                return Map.of();
            }
        }).build()).build()) {
            LockOptions daily = DEFAULTS.oncePer(DAY).maxWait(DAY);
            cold.withLock("cold", daily, Lease::token);
            Suite.fails(SkippedException.class, "cold", () -> cold.withLock("cold", daily, Lease::token));
        }
    }

    // Closing and exit

    static void testReentrantLockIsRenewedAfterClose() throws Exception {
        LockdClient closed = builder(HTTP_URL).build();
        LeaseLock lock = closed.reentrantLock("closed/lock", LockOptions.defaults());
        lock.lock();
        Lease plain = closed.acquire("closed/lease", LockOptions.defaults());
        closed.close();
        Suite.equal(CancelReason.LOST, Suite.await(plain.onLoss()));
        Suite.check(lock.lease().isValid() && lock.lease().isCancelled(), "the lock is valid and cancelled");
        lock.unlock();
        Suite.eventually("the release", () -> client.leader("closed/lock").isEmpty());
        Suite.fails(LockdException.class, "closed", () -> closed.leader("a"));
        Suite.fails(LockdException.class, "closed", () -> closed.acquire("a", DEFAULTS));
    }

    static void testTaskCanExitAlthoughAShutdownHookClosesTheClient() throws Exception {
        Suite.equal(7, runExitProgram("task", HTTP_URL));
    }

    static void testExitWaitsForAWithdrawal() throws Exception {
        try (ServerSocket silent = new ServerSocket(0, 0, InetAddress.getByName("127.0.0.1"))) {
            Suite.equal(0, runExitProgram("withdrawal", "http://127.0.0.1:" + silent.getLocalPort()));
        }
    }

    // Configuration

    static void testAddressesOfANameAreGatewaysThatMustHaveItsCertificate() throws Exception {
        try (LockdClient named = builder(HTTP_URL.replace("127.0.0.1", "gateway.test")).allowPlaintext(true).build()) {
            Suite.equal(Optional.empty(), named.leader("named"));
        }
        // The certificate is valid for the address, but not for the name. The hook blocks, which delays no attempt.
        List<String> errors = new CopyOnWriteArrayList<>();
        CompletableFuture<Void> unblock = new CompletableFuture<>();
        try (LockdClient named = builder(httpsUrl.replace("127.0.0.1", "gateway.test")).caFile(Path.of("web.crt"))
                .onError(error -> errors.add(unblock.thenApply(any -> error.getMessage()).join())).build()) {
            Suite.fails(LockdException.class, "cannot acquire", () -> named.tryAcquire("named", DEFAULTS));
            unblock.complete(null);
            Suite.eventually("the refusal", () -> errors.stream().anyMatch(
                    message -> message.contains("(" + httpsUrl + ")") && message.contains("check the CA")));
        }
    }

    /** In a failover, the probe would time out behind their TLS handshakes, and the renewals would be late. */
    static void testBatchesShareNoHttpClientWithSingleRequests() throws Exception {
        List<CookieManager> batching = new CopyOnWriteArrayList<>();
        List<CookieManager> single = new CopyOnWriteArrayList<>();
        try (LockdClient traced = builder(HTTP_URL).httpClient(http -> http.cookieHandler(new CookieManager() {
            @Override
            public Map<String, List<String>> get(URI uri, Map<String, List<String>> headers) {
                (uri.getPath().endsWith("/batch") ? batching : single).add(this);
                return Map.of();
            }
        }).build()).build()) {
            Suite.eventually("a burst causes a probe", () -> {
                List<Suite.Background> calls = new ArrayList<>();
                for (int i = 0; i < 50; i++) {
                    String name = "separate/" + i;
                    calls.add(new Suite.Background(() -> traced.withLock(name, DEFAULTS, lease -> 0)));
                }
                for (Suite.Background call : calls) {
                    call.get();
                }
                return !batching.isEmpty();
            });
        }
        Suite.check(batching.stream().noneMatch(single::contains), "batches share an HttpClient with single requests");
    }

    static void testApplicationSuppliesTheHttpClient() throws Exception {
        AtomicInteger requests = new AtomicInteger();
        HttpClient own = HttpClient.newBuilder().cookieHandler(new CookieManager() {
            @Override
            public Map<String, List<String>> get(URI uri, Map<String, List<String>> headers) {
                requests.incrementAndGet();
                return Map.of();
            }
        }).build();
        try (LockdClient counted = builder(HTTP_URL).httpClient(ignored -> own).build()) {
            counted.withLock("own", DEFAULTS, Lease::token);
            Suite.eventually("an acquire and a release", () -> requests.get() >= 2);
        }
        Suite.fails(IllegalArgumentException.class, "redirects", () -> builder(HTTP_URL)
                .httpClient(http -> http.followRedirects(HttpClient.Redirect.NORMAL).build()).build());
    }

    static void testInvalidSettingsAreRejected() {
        for (String url : List.of("", "localhost:7680", "ftp://localhost", "http://", "http://localhost/?a", "a b")) {
            Suite.fails(IllegalArgumentException.class, "invalid gateway URL", () -> LockdClient.builder(url));
        }
        Suite.fails(IllegalArgumentException.class, "no gateway", () -> LockdClient.builder());
        Suite.fails(IllegalArgumentException.class, "credentials", () -> LockdClient.builder("http://a:b@localhost"));
        Exception error = Suite.fails(IllegalArgumentException.class, "bearer token",
                () -> LockdClient.builder(HTTP_URL).bearerToken("secret\nx"));
        Suite.check(!error.toString().contains("secret"), error);
        Suite.fails(IllegalArgumentException.class, "half of the TTL",
                () -> client.acquire("margin", LockOptions.defaults().safetyMargin(Duration.ofSeconds(6))));
    }

    static void testClientCertificateAuthenticates() throws Exception {
        try (LockdClient alice = LockdClient.builder(httpsUrl).caFile(Path.of("web.crt"))
                .clientCertificate(Path.of("user.crt"), Path.of("user.key")).build()) {
            Suite.equal("alice", alice.withLock("tls", DEFAULTS, lease -> alice.leader("tls").orElseThrow().owner()));
        }
    }

    static void testBadCredentialsEndTheLoop() throws Exception {
        try (LockdClient anonymous = LockdClient.builder(httpsUrl).caFile(Path.of("web.crt")).build();
                LockdClient distrustful = LockdClient.builder(httpsUrl).caFile(Path.of("ca.crt")).build()) {
            Suite.fails(LockdException.class, "cannot acquire", () -> anonymous.lead("tls", DEFAULTS, Lease::token));
            Suite.fails(LockdException.class, "check the CA", () -> distrustful.lead("tls", DEFAULTS, Lease::token));
        }
    }

    /** The test has its own server, because libmicrohttpd 1.0 closes such a connection without a response. */
    static void testHttpsToAPlainServerEndsTheLoop() throws Exception {
        try (ServerSocket server = new ServerSocket(0, 0, InetAddress.getByName("127.0.0.1"));
                LockdClient mistaken = LockdClient.builder("https://127.0.0.1:" + server.getLocalPort()).build()) {
            new Suite.Background(() -> {
                while (!server.isClosed()) {
                    try (Socket peer = server.accept()) {
                        peer.getOutputStream().write("HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(US_ASCII));
                        peer.setSoTimeout(5000);
                        peer.getInputStream().readAllBytes();
                    } catch (IOException ignored) {
                        // The client has reset the connection, or the test has ended.
                    }
                }
                return null;
            });
            Suite.fails(LockdException.class, "not serve HTTPS", () -> mistaken.lead("tls", DEFAULTS, Lease::token));
        }
    }

    static void testUnusableFilesAreNamed() {
        Suite.fails(IOException.class, "web.key contains no certificate",
                () -> LockdClient.builder(httpsUrl).caFile(Path.of("web.key")).build());
        Suite.fails(IOException.class, "web.crt contains no unencrypted",
                () -> LockdClient.builder(httpsUrl).clientCertificate(Path.of("web.crt"), Path.of("web.crt")).build());
        Suite.fails(IOException.class, "user.key is not the RSA key",
                () -> LockdClient.builder(httpsUrl).clientCertificate(Path.of("web.crt"), Path.of("user.key")).build());
    }
}
