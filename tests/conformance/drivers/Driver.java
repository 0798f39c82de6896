// SPDX-License-Identifier: Apache-2.0
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.logging.LogManager;
import lockd.CancelReason;
import lockd.Lease;
import lockd.LockLostException;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.LockdException;
import lockd.NotAcquiredException;

/** The conformance driver of the Java package. Java decodes arguments by the locale, which must use UTF-8. */
public final class Driver {
    private final FileOutputStream output = new FileOutputStream(FileDescriptor.out);
    private final BlockingQueue<String> commands = new LinkedBlockingQueue<>();
    private final Thread caller = Thread.currentThread();
    private final String id;
    private volatile boolean cancelled;

    private interface Form {
        void run() throws LockdException, InterruptedException;
    }

    private Driver(String id) {
        this.id = id;
    }

    public static void main(String[] arguments) throws IOException {
        LogManager.getLogManager().reset(); // warnings about failed gateways would go to stderr
        LockdClient.Builder builder =
                LockdClient.builder(arguments[1].split(",")).bearerToken(System.getenv("CONFORMANCE_TOKEN"));
        String ca = System.getenv().getOrDefault("CONFORMANCE_CA", "");
        if (!ca.isEmpty()) {
            builder.caFile(Path.of(ca));
        }
        try (LockdClient client = builder.build()) {
            new Driver(arguments[0]).run(client, arguments);
        }
    }

    private void run(LockdClient client, String[] arguments) {
        Thread reader = new Thread(this::readCommands);
        reader.setDaemon(true);
        reader.start();
        String name = arguments[3];
        print("ready");
        switch (arguments[2]) {
            case "lock" -> {
                long waitMs = Long.parseLong(arguments[5]);
                LockOptions unlimited = options(arguments[4], arguments[6]);
                LockOptions options = waitMs < 0 ? unlimited : unlimited.maxWait(Duration.ofMillis(waitMs));
                int rounds = Integer.parseInt(arguments[7]);
                do {
                    report(() -> client.withLock(name, options, this::serve));
                } while (--rounds > 0 && !cancelled);
            }
            case "lead" -> report(() -> client.lead(name, options(arguments[4], arguments[5]), this::serve));
            case "observe" -> report(() -> client.observe(name, state -> print(state
                    .map(leader -> "leader " + Long.toUnsignedString(leader.token()) + " " + leader.value())
                    .orElse("none"))));
            default -> throw new IllegalArgumentException("unknown mode " + arguments[2]);
        }
    }

    private static LockOptions options(String ttlMs, String value) {
        return LockOptions.defaults().ttl(Duration.ofMillis(Long.parseLong(ttlMs))).value(value)
                .interruptOnCancel(false);
    }

    private void report(Form form) {
        try {
            form.run();
            print("done ok");
        } catch (NotAcquiredException error) {
            print("done timeout");
        } catch (LockLostException error) {
            print("done lost");
        } catch (InterruptedException error) {
            print("done cancelled");
        } catch (LockdException error) {
            print("done error " + error.getMessage());
        }
    }

    private Void serve(Lease lease) throws InterruptedException {
        print("started " + Long.toUnsignedString(lease.token()));
        CompletableFuture<CancelReason> signal = lease.onCancel();
        CompletableFuture<Void> printed =
                signal.thenAccept(reason -> print("signal " + reason.name().toLowerCase(Locale.ROOT)));
        for (String command = commands.take(); !command.equals("finish"); command = commands.take()) {
            if (command.equals("check")) {
                print(lease.isValid() ? "valid yes" : "valid no");
            } else if (command.startsWith("value ")) {
                try {
                    lease.setValue(command.substring("value ".length()));
                    print("changed");
                } catch (LockdException error) {
                    print("unchanged " + error.getMessage());
                }
            }
        }
        // The release fires the signal too, and nothing may be printed after "returned".
        if (lease.isCancelled() || !signal.cancel(false)) {
            printed.join();
        }
        print("returned");
        return null;
    }

    private void readCommands() {
        try (BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8))) {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                if (line.equals("cancel")) {
                    cancelled = true;
                    caller.interrupt();
                } else {
                    commands.add(line);
                }
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        System.exit(0);
    }

    private void print(String event) {
        try {
            output.write((id + " " + event + "\n").getBytes(UTF_8));
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }
}
