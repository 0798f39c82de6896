// SPDX-License-Identifier: Apache-2.0
import java.time.Duration;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.LockdException;

/** Programs whose exit GatewayTests checks. The arguments are a mode and the URL of a gateway. */
final class ExitProgram {
    private ExitProgram() {
    }

    public static void main(String[] arguments) throws Exception {
        LockdClient client = GatewayTests.builder(arguments[1]).onError(error -> { }).build();
        if (arguments[0].equals("task")) {
            Runtime.getRuntime().addShutdownHook(new Thread(client::close));
            client.lead("exit", LockOptions.defaults(), lease -> {
                System.exit(7);
                return null;
            });
            return;
        }
        // The gateway never answers. The call has 5 s, and its withdrawal 0.5 s and then another 3 s.
        long earliestNs = System.nanoTime() + Duration.ofSeconds(8).toNanos();
        Suite.fails(LockdException.class, "no response", () -> client.tryAcquire("exit", LockOptions.defaults()));
        Runtime.getRuntime().addShutdownHook(new Thread(
                () -> Runtime.getRuntime().halt(System.nanoTime() - earliestNs > 0 ? 0 : 1)));
    }
}
