// SPDX-License-Identifier: Apache-2.0
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.URLDecoder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import lockd.CancelReason;
import lockd.Lease;
import lockd.LockLostException;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.LockdException;
import lockd.NotAcquiredException;
import lockd.SkippedException;

/** The conformance driver of the Java package. Java decodes arguments by the locale, which must use UTF-8. */
public final class Driver {
    private static final BufferedReader INPUT = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    private static final FileOutputStream OUTPUT = new FileOutputStream(FileDescriptor.out);
    private static final BlockingQueue<String> NEXT = new LinkedBlockingQueue<>();
    private static volatile Map<String, String> settings = System.getenv();

    private final BlockingQueue<String> commands = new LinkedBlockingQueue<>();
    private final Thread caller = Thread.currentThread();
    private final String id;
    private final LockdClient client;
    private volatile VirtualThreads.Connection waiting; // see waitInSocket()
    private volatile boolean cancelled;
    private volatile CompletableFuture<Void> closing; // null before the command "close"

    private interface Form {
        void run() throws LockdException, InterruptedException;
    }

    private Driver(String id, LockdClient client) {
        this.id = id;
        this.client = client;
    }

    public static void main(String[] arguments) throws InterruptedException {
        for (String[] next = arguments; next.length > 0;) {
            String[] own = next;
            VirtualThreads.runMain(() -> connectAndRun(own));
            next = isSet("CONFORMANCE_REUSE") ? awaitNext(own[0]) : new String[0];
        }
    }

    /** Takes the settings from the command "next", and returns its arguments. */
    private static String[] awaitNext(String id) throws InterruptedException {
        printLine("idle " + id);
        List<String> words = new ArrayList<>(List.of(NEXT.take().split(" ", -1)));
        words.remove(0);
        words.replaceAll(word -> URLDecoder.decode(word, UTF_8));
        Map<String, String> variables = new HashMap<>();
        while (!words.isEmpty() && words.get(0).matches("(CONFORMANCE|DRIVER)_.*")) {
            String[] pair = words.remove(0).split("=", 2);
            variables.put(pair[0], pair[1]);
        }
        settings = variables;
        return words.toArray(new String[0]);
    }

    private static void connectAndRun(String[] arguments) {
        LockdClient.Builder builder =
                LockdClient.builder(arguments[1].split(",")).bearerToken(settings.get("CONFORMANCE_TOKEN"));
        if (isSet("CONFORMANCE_CA")) {
            builder.caFile(Path.of(settings.get("CONFORMANCE_CA")));
        }
        if (isSet("DRIVER_TOKEN_FILE")) {
            builder.bearerToken(null).bearerTokenFile(Path.of(settings.get("DRIVER_TOKEN_FILE")));
        }
        if (isSet("DRIVER_CA_FILE")) {
            builder.caFile(Path.of(settings.get("DRIVER_CA_FILE")));
        }
        if (isSet("DRIVER_CERT_FILE")) {
            builder.clientCertificate(Path.of(settings.get("DRIVER_CERT_FILE")),
                    Path.of(settings.get("DRIVER_KEY_FILE")));
        }
        builder.shuffleGateways(isSet("DRIVER_SHUFFLE"));
        if (!isSet("CONFORMANCE_LOG")) {
            builder.onError(error -> { });
        }
        try (LockdClient client = builder.build()) {
            Driver driver = new Driver(arguments[0], client);
            CompletableFuture<Void> input = start(driver::readCommands);
            driver.run(arguments);
            if (isSet("CONFORMANCE_STAY")) {
                input.join();
            }
            if (driver.closing != null) {
                driver.closing.join();
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private static boolean isSet(String variable) {
        return !settings.getOrDefault(variable, "").isEmpty();
    }

    private static CompletableFuture<Void> start(Runnable action) {
        return CompletableFuture.runAsync(action, work -> {
            Thread thread = VirtualThreads.FACTORY.newThread(work);
            thread.setDaemon(true);
            thread.start();
        });
    }

    private void run(String[] arguments) {
        String name = arguments[3];
        print("ready");
        switch (arguments[2]) {
            case "lock" -> {
                long waitMs = Long.parseLong(arguments[5]);
                LockOptions unlimited = withKind(options(arguments[4], arguments[6]));
                LockOptions options = waitMs < 0 ? unlimited : unlimited.maxWait(Duration.ofMillis(waitMs));
                int rounds = Integer.parseInt(arguments[7]);
                do {
                    report(() -> client.withLock(name, options, this::serve));
                } while (--rounds > 0 && !cancelled && closing == null);
            }
            case "lead" -> report(() -> {
                client.lead(name, options(arguments[4], arguments[5]), this::serve);
                failIfClosed();
            });
            case "acquire" -> report(() -> {
                Lease lease = client.acquire(name, options(arguments[4], ""));
                serve(lease);
                release(lease);
            });
            case "burst" -> print("done " + burst(name, options(arguments[4], ""), Integer.parseInt(arguments[5]),
                    Integer.parseInt(arguments[6])));
            case "calls" -> {
                CompletableFuture<Void> finished = start(this::nextCommand);
                for (String text : List.of(arguments).subList(5, arguments.length)) {
                    start(() -> makeCall(arguments[4], text.split(","), finished));
                }
            }
            case "observe" -> report(() -> {
                client.observe(name, state -> print(state
                        .map(leader -> "leader " + Long.toUnsignedString(leader.token()) + " " + leader.value())
                        .orElse("none")));
                failIfClosed();
            });
            default -> throw new IllegalArgumentException("unknown mode " + arguments[2]);
        }
    }

    /** Some calls return normally when the client is closed. */
    private void failIfClosed() throws InterruptedException {
        if (closing != null) {
            throw new InterruptedException();
        }
    }

    /** Each call has a thread. A further call for a lock begins when the first has acquired it. */
    private String burst(String name, LockOptions options, int locks, int calls) {
        ExecutorService pool = Executors.newFixedThreadPool(locks, VirtualThreads.FACTORY);
        AtomicReference<String> result = new AtomicReference<>("ok");
        Consumer<Form> call = form -> result.compareAndSet("ok", outcome(form));
        Queue<Lease> held = new ConcurrentLinkedQueue<>();
        List<CompletableFuture<Void>> holders = new ArrayList<>();
        List<CompletableFuture<Void>> rest = new ArrayList<>();
        for (int i = 0; i < calls; i++) {
            String lock = name + "/" + i % locks;
            if (i < locks) {
                holders.add(CompletableFuture.runAsync(
                        () -> call.accept(() -> held.add(client.acquire(lock, options))), pool));
            } else {
                holders.get(i % locks).join();
                rest.add(start(() -> call.accept(() -> release(client.acquire(lock, options)))));
            }
        }
        holders.forEach(CompletableFuture::join);
        if (held.size() == locks) {
            print("holding");
            while (!nextCommand().equals("finish")) {
                print("unknown command");
            }
        }
        held.forEach(lease -> rest.add(CompletableFuture.runAsync(() -> call.accept(() -> release(lease)), pool)));
        rest.forEach(CompletableFuture::join);
        pool.shutdown();
        return result.get();
    }

    private void makeCall(String ttlMs, String[] words, CompletableFuture<Void> finished) {
        String name = words[0];
        String ending = words[3];
        String result = "ok";
        try {
            LockOptions options = optionsOfCall(ttlMs, words);
            client.withLock(name, options, lease -> {
                print(name + " started " + Long.toUnsignedString(lease.token()));
                if (ending.equals("signal")) {
                    print(name + " signal " + (lease.onCancel().join() == CancelReason.RECALLED ? "recalled" : "lost"));
                }
                finished.join();
                if (ending.equals("decline")) {
                    release(lease);
                }
                if (ending.equals("fail") || ending.equals("decline")) {
                    throw new UnsupportedOperationException("the job has failed");
                }
                return ending.equals("nest") ? client.withLock(name, options, inner -> null) : null;
            });
        } catch (UnsupportedOperationException error) {
            result = "failed";
        } catch (IllegalArgumentException | IllegalStateException error) {
            result = "invalid " + error.getMessage();
        } catch (LockdException error) {
            result = outcome(() -> {
                throw error;
            }) + " " + error.getMessage();
        } catch (Exception error) {
            result = "error " + error;
        }
        print(name + " done " + result);
    }

    private static LockOptions optionsOfCall(String ttlMs, String[] words) {
        LockOptions options = options(ttlMs, words[2]).maxHold(duration(words[8])).lockDelay(duration(words[9]));
        options = words[1].isEmpty() ? options : options.moreNames(words[1]);
        options = words[5].equals("0") && words[6].equals("0") ? options
                : options.permits(Integer.parseInt(words[5]), Integer.parseInt(words[6]));
        options = words[4].equals("0") ? options : options.shared();
        options = words[7].equals("0") ? options : options.oncePer(duration(words[7]));
        return words[10].equals("-1") ? options : options.maxWait(duration(words[10]));
    }

    private static Duration duration(String ms) {
        return Duration.ofMillis(Long.parseLong(ms));
    }

    private static LockOptions options(String ttlMs, String value) {
        return LockOptions.defaults().ttl(Duration.ofMillis(Long.parseLong(ttlMs))).value(value)
                .interruptOnCancel(false);
    }

    private static LockOptions withKind(LockOptions plain) {
        LockOptions options = plain;
        String[] mode = settings.getOrDefault("CONFORMANCE_MODE", "").split("/");
        if (mode.length == 2) {
            options = options.permits(Integer.parseInt(mode[0]), Integer.parseInt(mode[1]));
        } else if (mode[0].equals("shared")) {
            options = options.shared();
        }
        if (isSet("CONFORMANCE_MORE_NAMES")) {
            options = options.moreNames(settings.get("CONFORMANCE_MORE_NAMES").split(" "));
        }
        if (isSet("CONFORMANCE_ONCE_PER_MS")) {
            options = options.oncePer(Duration.ofMillis(Long.parseLong(settings.get("CONFORMANCE_ONCE_PER_MS"))));
        }
        return options;
    }

    private void report(Form form) {
        print("done " + outcome(form));
    }

    private static String outcome(Form form) {
        try {
            form.run();
            return "ok";
        } catch (SkippedException error) {
            return "skipped";
        } catch (NotAcquiredException error) {
            return "timeout";
        } catch (LockLostException error) {
            return "lost " + error.getMessage();
        } catch (InterruptedException error) {
            return "cancelled";
        } catch (LockdException error) {
            return error.status().equals("CLOSED") ? "cancelled" : "error " + error.getMessage();
        }
    }

    /** Like the forms, this reports a loss, but not an unconfirmed release. */
    private static void release(Lease lease) throws LockLostException {
        try {
            lease.release(Duration.ZERO);
        } catch (LockdException error) {
            if (error instanceof LockLostException loss) {
                throw loss;
            }
        }
    }

    private Void serve(Lease lease) throws InterruptedException {
        print("started " + Long.toUnsignedString(lease.token()));
        CompletableFuture<Void> printed = lease.onCancel().thenAccept(reason -> {
            // A release fires the signal too.
            if (reason != CancelReason.CANCELLED || cancelled || closing != null) {
                print("signal " + reason.name().toLowerCase(Locale.ROOT));
            }
        });
        for (String command = nextCommand(); !command.equals("finish"); command = nextCommand()) {
            if (command.equals("check")) {
                print(lease.isValid() ? "valid yes" : "valid no");
            } else if (command.startsWith("value ")) {
                try {
                    lease.setValue(command.substring("value ".length()));
                    print("changed");
                } catch (LockdException error) {
                    print("unchanged " + error.getMessage());
                }
            } else if (command.startsWith("release ")) {
                try {
                    lease.release(Duration.ofMillis(Long.parseLong(command.substring("release ".length()))));
                    print("released");
                } catch (LockdException error) {
                    print(error.status().equals("DEADLINE") ? "unconfirmed" : "refused " + error.getMessage());
                }
            }
        }
        // Nothing may be printed after "returned".
        if (lease.isCancelled() || !printed.cancel(false)) {
            printed.join();
        }
        print("returned");
        return null;
    }

    private String nextCommand() {
        while (true) {
            try {
                while (VirtualThreads.ENABLED && commands.isEmpty()) {
                    waitInSocket();
                }
                return commands.take();
            } catch (InterruptedException ignored) {
                // The code under the lock ignores its cancellation.
            }
        }
    }

    /** Blocks in a read until the next command or an interrupt. */
    private void waitInSocket() {
        try (VirtualThreads.Connection connection = new VirtualThreads.Connection()) {
            waiting = connection;
            if (commands.isEmpty()) {
                connection.read(0);
            }
        } catch (IOException closed) {
            Thread.interrupted();
        }
    }

    private void readCommands() {
        try {
            for (String line = INPUT.readLine(); line != null; line = INPUT.readLine()) {
                if (line.startsWith("next")) {
                    NEXT.add(line);
                    return;
                } else if (line.equals("cancel")) {
                    cancelled = true;
                    caller.interrupt();
                } else if (line.equals("close")) {
                    CompletableFuture<Void> closed = new CompletableFuture<>();
                    closing = closed;
                    start(() -> {
                        client.close();
                        print("closed");
                        closed.complete(null);
                    });
                } else {
                    commands.add(line);
                    if (waiting != null) {
                        waiting.close();
                    }
                }
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        System.exit(0);
    }

    private void print(String event) {
        printLine(id + " " + event);
    }

    private static void printLine(String line) {
        try {
            OUTPUT.write((line + "\n").getBytes(UTF_8));
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }
}
