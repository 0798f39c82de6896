// SPDX-License-Identifier: Apache-2.0
import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import lockd.CancelReason;
import lockd.Leader;
import lockd.Lease;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.LockdException;
import lockd.NotAcquiredException;

/** The Java package against real gateways. The argument is the URL of one that accepts client certificates. */
final class GatewayTests {
    private static final LockOptions DEFAULTS = LockOptions.defaults().ttl(Duration.ofMinutes(10));
    private static final Duration DAY = Duration.ofDays(1);
    private static final Duration LONGEST = Duration.ofDays(31).minusMillis(1);

    private static LockdClient client;
    private static String httpsUrl;

    private GatewayTests() {
    }

    public static void main(String[] arguments) throws Exception {
        httpsUrl = arguments[0];
        client = LockdClient.builder(System.getenv("LOCKD_GATEWAYS").split(","))
                .bearerToken(System.getenv("LOCKD_BEARER_TOKEN")).build();
        Suite.run(GatewayTests.class);
        client.close();
    }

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
        Suite.fails(LockdException.class, "rest_ms", () -> lease.release(LONGEST.plusMillis(1)));
        Suite.equal(Optional.empty(), client.leader("a"));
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
