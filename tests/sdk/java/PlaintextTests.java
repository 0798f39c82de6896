// SPDX-License-Identifier: Apache-2.0
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.nio.file.Files;
import java.nio.file.Path;
import lockd.LockdClient;

/** The gateways for which a client accepts a bearer token. No test sends a request. */
final class PlaintextTests {
    private static final boolean IS_ALLOWED = "1".equals(System.getenv("LOCKD_ALLOW_PLAINTEXT"));
    private static Path table;

    private PlaintextTests() {
    }

    public static void main(String[] arguments) throws Exception {
        table = Path.of(arguments[0]);
        Suite.run(PlaintextTests.class);
    }

    private static void expect(boolean isAccepted, LockdClient.Builder builder) throws Exception {
        if (!isAccepted && !IS_ALLOWED) {
            Exception error = Suite.fails(IllegalStateException.class, "LOCKD_ALLOW_PLAINTEXT", builder::build);
            Suite.check(!error.getMessage().contains("secret"), error);
            builder.allowPlaintext(true);
        }
        builder.build().close();
    }

    static void testTable() throws Exception {
        Path file = Files.writeString(Files.createTempFile("token", null), "secret");
        try {
            for (String row : Files.readAllLines(table).stream().filter(line -> !line.startsWith("#")).toList()) {
                String[] urls = row.split(" ", 2)[1].split(" ");
                expect(row.startsWith("accepted"), LockdClient.builder(urls).bearerToken("secret"));
                expect(row.startsWith("accepted"), LockdClient.builder(urls).bearerTokenFile(file));
                expect(true, LockdClient.builder(urls));
            }
        } finally {
            Files.delete(file);
        }
    }

    static void testLoopbackBehindAProxy() throws Exception {
        ProxySelector previous = ProxySelector.getDefault();
        ProxySelector.setDefault(ProxySelector.of(InetSocketAddress.createUnresolved("proxy.invalid", 3128)));
        try {
            expect(false, LockdClient.builder("http://127.0.0.1").bearerToken("secret"));
            expect(true, LockdClient.builder("https://127.0.0.1").bearerToken("secret"));
        } finally {
            ProxySelector.setDefault(previous);
        }
    }
}
