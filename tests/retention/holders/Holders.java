// SPDX-License-Identifier: Apache-2.0
import java.io.IOException;
import java.nio.file.Path;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import lockd.Lease;
import lockd.LockOptions;
import lockd.LockdClient;

/** Holders that use the Java package; see ../ways.bash. */
final class Holders {
    private Holders() {}

    public static void main(String[] arguments) {
        var input = new Scanner(System.in);
        var roundEnded = new CompletableFuture<Void>();
        while (input.hasNextLine()) {
            String[] words = input.nextLine().split(" ");
            var ended = roundEnded;
            if (words.length > 1) {
                new Thread(() -> hold(ended, words[0], words[1])).start();
            } else {
                ended.complete(null);
                roundEnded = new CompletableFuture<>();
            }
        }
    }

    private static void hold(CompletableFuture<Void> ended, String name, String urls) {
        var builder = LockdClient.builder(urls.split(",")).bearerToken(System.getenv("LOCKD_BEARER_TOKEN"))
                .caFile(Path.of(System.getenv("GATEWAY_CA_FILE")));
        try (LockdClient client = builder.build(); Lease lease = client.acquire(name, LockOptions.defaults())) {
            System.out.println("held " + name);
            CompletableFuture.anyOf(ended, lease.onCancel()).join();
            System.out.println("stopped " + name);
        } catch (IOException | InterruptedException error) {
            System.err.println(name + ": " + error);
        }
    }
}
