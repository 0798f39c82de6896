// SPDX-License-Identifier: Apache-2.0
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import lockd.Lease;
import lockd.LockLostException;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.LockdException;
import lockd.NotAcquiredException;

/** Credential files, which java_gateway.sh prepares, and what the errors say. The conformance suite rotates them. */
final class CredentialTests {
    private static final LockOptions DEFAULTS = LockOptions.defaults();
    private static final String TOKEN = System.getenv("LOCKD_BEARER_TOKEN");
    private static String url;
    private static Path tokenFiles;

    private CredentialTests() {
    }

    public static void main(String[] arguments) throws Exception {
        url = arguments[0];
        tokenFiles = Path.of(arguments[1]);
        Suite.run(CredentialTests.class);
    }

    private static LockdClient.Builder builder() {
        return LockdClient.builder(url).caFile(Path.of("web.crt"));
    }

    private static LockdClient withPair(String certificate, String key) throws IOException {
        return builder().clientCertificate(Path.of(certificate), Path.of(key)).build();
    }

    private static String read(String file) throws IOException {
        return Files.readString(Path.of(file));
    }

    private static Path write(String file, String text) throws IOException {
        return Files.writeString(Path.of(file), text);
    }

    private static void assertIsAlice(LockdClient client) throws Exception {
        Suite.equal("alice", client.withLock("who", DEFAULTS, lease -> client.leader("who").orElseThrow().owner()));
    }

    static void testKeyFormats() throws Exception {
        for (String type : List.of("rsa:2048", "P-256", "P-384", "P-521", "ed25519")) {
            withPair(type + ".crt", type + ".pkcs8").close();
            withPair(type + ".crt", type + ".key").close();
            withPair(type + ".pem", type + ".pem").close();
        }
    }

    static void testWindowsEncodings() throws Exception {
        String bundle = "\ufeff" + read("user.sec1") + read("user.crt") + read("ca.crt");
        write("bundle", bundle.replace("\n", "\r\n"));
        try (LockdClient first = withPair("bundle", "bundle");
                LockdClient second = builder().bearerTokenFile(write("token", "\ufeff" + TOKEN + "\r\n")).build()) {
            assertIsAlice(first);
            assertIsAlice(second);
        }
        Files.writeString(Path.of("bundle"), bundle, UTF_16LE);
        Suite.fails(IOException.class, "expected UTF-8 text", () -> withPair("bundle", "bundle"));
    }

    private static String expand(String column) {
        return URLDecoder.decode(column.replace("*", "x".repeat(16384)).replace("+", "%2B"), ISO_8859_1);
    }

    static void testTableOfTokenFiles() throws Exception {
        AtomicReference<String> received = new AtomicReference<>();
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/", exchange -> {
            received.set(exchange.getRequestHeaders().getFirst("Authorization"));
            exchange.sendResponseHeaders(401, -1);
            exchange.close();
        });
        server.start();
        try {
            for (String row : Files.readAllLines(tokenFiles).stream().filter(line -> !line.startsWith("#")).toList()) {
                String[] columns = row.split("\\|");
                Path file = Files.writeString(Path.of("tabled"), expand(columns[1]), ISO_8859_1);
                LockdClient.Builder builder =
                        LockdClient.builder("http://127.0.0.1:" + server.getAddress().getPort()).bearerTokenFile(file);
                if (columns[2].equals("token")) {
                    try (LockdClient client = builder.build()) {
                        Suite.fails(LockdException.class, "", () -> client.leader("a"));
                    }
                    Suite.equal("Bearer " + expand(columns[3]), received.get());
                } else {
                    String error = Suite.fails(IOException.class, columns[3], builder::build).toString();
                    Suite.check(error.contains("tabled") && !error.contains("secret"), error);
                }
            }
        } finally {
            server.stop(0);
        }
    }

    static void testUnusableFilesAreRefused() throws Exception {
        Suite.fails(IOException.class, "is not the EC key", () -> withPair("user.crt", "P-256.key"));
        Suite.fails(IOException.class, "is not the RSA key", () -> withPair("web.crt", "rsa:2048.key"));
        for (int length : List.of(7, 100)) {
            Path half = write("half", read("web.crt") + read("ca.crt").substring(0, length));
            Suite.fails(IOException.class, "half ends within", () -> builder().caFile(half).build());
        }
        Suite.fails(IllegalStateException.class, "cannot be combined",
                builder().bearerTokenFile(write("token", TOKEN)).bearerToken(TOKEN)::build);
    }

    static void testRefusedCallUsesNewerFiles() throws Exception {
        write("bundle", read("P-256.pem"));
        try (LockdClient first = withPair("bundle", "bundle");
                LockdClient second = builder().bearerTokenFile(write("token", "wrong".repeat(8))).build();
                LockdClient third = builder().bearerToken(TOKEN).caFile(write("roots", read("ca.crt"))).build()) {
            for (LockdClient client : List.of(first, second, third)) {
                Suite.equal("a", Suite.fails(LockdException.class, "cannot acquire",
                        () -> client.lead("a", DEFAULTS, Lease::token)).lockName());
            }
            write("bundle", read("user.key") + read("user.crt"));
            write("token", TOKEN);
            write("roots", read("web.crt"));
            for (LockdClient client : List.of(first, second, third)) {
                assertIsAlice(client);
            }
        }
    }

    static void testRefusedCallOutlastsASlowRead() throws Exception {
        Path token = write("slow", "wrong".repeat(8));
        try (LockdClient client = builder().bearerTokenFile(token).build()) {
            Files.delete(token);
            Suite.equal(0, new ProcessBuilder("mkfifo", "slow").start().waitFor());
            new Suite.Background(() -> {
                try (OutputStream pipe = Files.newOutputStream(token)) {
                    Thread.sleep(4000);
                    Files.move(write("next", TOKEN), token, StandardCopyOption.ATOMIC_MOVE);
                    pipe.write(TOKEN.getBytes(UTF_8));
                }
                return null;
            });
            assertIsAlice(client);
        }
    }

    static void testNewAcquireSharesNoBatchWithThePreviousToken() throws Exception {
        try (LockdClient client = builder().bearerTokenFile(write("token", TOKEN)).build()) {
            List<Suite.Background> holders = new ArrayList<>();
            for (int i = 0; i < 200; i++) {
                String name = "batched/" + i;
                holders.add(new Suite.Background(() -> client.acquire(name, DEFAULTS.ttl(Duration.ofMinutes(10)))));
            }
            List<Lease> leases = new ArrayList<>();
            for (Suite.Background holder : holders) {
                leases.add((Lease) holder.get());
            }
            write("token", "wrong".repeat(8));
            Suite.fails(LockdException.class, "cannot read the leader",
                    () -> Suite.eventually("a refusal", () -> client.leader("who").isPresent()));
            List<Suite.Background> calls = new ArrayList<>();
            for (Lease lease : leases) {
                calls.add(new Suite.Background(() -> {
                    lease.release(Duration.ZERO);
                    return Suite.fails(LockdException.class, "cannot acquire",
                            () -> client.acquire(lease.name(), DEFAULTS)).status();
                }));
            }
            for (Suite.Background call : calls) {
                Suite.equal("MISUSE", call.get());
            }
        }
    }

    static void testCampaignAndObserverAwaitNewCredentials() throws Exception {
        List<String> reported = new CopyOnWriteArrayList<>();
        try (LockdClient client = builder().bearerTokenFile(write("token", TOKEN))
                .onError(error -> reported.add(error.lockName())).build()) {
            assertIsAlice(client);
            write("token", "wrong".repeat(8));
            Suite.check(!Suite.fails(LockdException.class, "cannot read the leader", () -> Suite.eventually(
                    "a refusal", () -> client.leader("who").isPresent())).isUnavailable(), "a refusal is no outage");
            CompletableFuture<Object> event = new CompletableFuture<>();
            Suite.Background campaign = new Suite.Background(() -> client.lead("led", DEFAULTS, Lease::name));
            new Suite.Background(() -> {
                client.observe("observed", event::complete);
                return null;
            });
            for (String name : List.of("led", "observed")) {
                Suite.eventually(name + " is repeated", () -> reported.stream().filter(name::equals).count() > 2);
            }
            write("token", TOKEN);
            Suite.equal("led", campaign.get());
            Suite.await(event);
        }
    }

    static void testFailedRenewalAndLossNameTheLockAndTheOutage() throws Exception {
        CompletableFuture<LockdException> report = new CompletableFuture<>();
        try (MockGateway gateway = new MockGateway();
                LockdClient client = LockdClient.builder(gateway.url()).onError(report::complete).build()) {
            gateway.always.put("acquire a",
                    new MockGateway.Answer(200, "{\"token\":\"7\",\"ttl_ms\":500,\"lease_ms\":3000}"));
            gateway.always.put("renew a", new MockGateway.Answer(503, MockGateway.conflict("UNREACHABLE").body()));
            gateway.always.put("renew b", MockGateway.conflict("NOT_HOLDER"));
            for (String name : List.of("a", "b")) {
                LockdException loss = Suite.fails(LockLostException.class, "was lost",
                        () -> client.withLock(name, DEFAULTS, lease -> Suite.sleepUntilInterrupted()));
                Suite.equal(List.of(name, name.equals("a")), List.of(loss.lockName(), loss.isUnavailable()));
            }
            Suite.equal(List.of("a", true), List.of(Suite.await(report).lockName(), report.join().isUnavailable()));
        }
    }

    static void testFailedGatewayDoesNotHideALimit() throws Exception {
        try (MockGateway full = new MockGateway(); MockGateway down = new MockGateway();
                LockdClient client = LockdClient.builder(full.url(), down.url()).build()) {
            full.always.put("acquire a", new MockGateway.Answer(503, MockGateway.conflict("LIMIT").body()));
            down.always.put("acquire a", new MockGateway.Answer(502, ""));
            Suite.check(Suite.fails(NotAcquiredException.class, "the cause",
                    () -> client.acquire("a", DEFAULTS.maxWait(Duration.ofMillis(1)))).isUnavailable(), "not taken");
        }
    }
}
