// SPDX-License-Identifier: Apache-2.0
// Leader election with the Java package. See README.md.
//
//   java -cp LOCKD_JAR Election.java NAME VALUE COMMAND [ARGUMENT...]
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import lockd.Lease;
import lockd.LockOptions;
import lockd.LockdClient;

public final class Election {
    // The watchdog kills the command's process group when its input ends, so it works even if the JVM gets SIGKILL.
    private static final String WATCHDOG = "read -r group || exit; read -r _; kill -KILL -$group";

    private Election() {
    }

    /**
     * The leader's work: replace this method. It must pass the token to every resource that it changes, and end
     * promptly when its thread is interrupted. Returns an exit status.
     */
    private static int work(Lease lease, List<String> command) throws IOException, InterruptedException {
        requireExecutable(command.get(0));
        ProcessBuilder builder = new ProcessBuilder("setsid", "--").inheritIO(); // Java cannot create a process group
        builder.command().addAll(command);
        builder.environment().put("LOCKD_LOCK", lease.name());
        builder.environment().put("LOCKD_TOKEN", Long.toUnsignedString(lease.token()));
        Process watchdog = new ProcessBuilder("setsid", "/bin/sh", "-c", WATCHDOG).start();
        try (Writer group = watchdog.outputWriter()) {
            Process child = builder.start();
            try {
                group.append(Long.toString(child.pid())).append('\n').flush();
                return child.waitFor();
            } finally {
                child.destroyForcibly().onExit().join();
            }
        } finally {
            watchdog.onExit().join();
        }
    }

    /** The exit status of setsid would not tell a missing command from one that has failed. */
    private static void requireExecutable(String program) throws IOException {
        String[] directories = program.contains("/") ? new String[] {""} : setting("PATH", "/bin:/usr/bin").split(":");
        if (Stream.of(directories).noneMatch(directory -> Files.isExecutable(Path.of(directory, program)))) {
            throw new IOException("cannot run " + program + ": no such executable file");
        }
    }

    /** Ctrl-Z would stop the renewals, but not the command. Without reflection, javac would warn about this API. */
    private static void ignoreTerminalStop() throws ReflectiveOperationException {
        Class<?> signal = Class.forName("sun.misc.Signal");
        Class<?> handler = Class.forName("sun.misc.SignalHandler");
        signal.getMethod("handle", signal, handler).invoke(null,
                signal.getConstructor(String.class).newInstance("TSTP"), handler.getField("SIG_IGN").get(null));
    }

    private static int campaign(List<String> arguments, long ttlMs) {
        LockOptions options = LockOptions.defaults().value(arguments.get(1)).ttl(Duration.ofMillis(ttlMs));
        try (LockdClient lockd = LockdClient.builder(setting("LOCKD_GATEWAYS", "http://127.0.0.1:7680").split(","))
                .bearerToken(System.getenv("LOCKD_BEARER_TOKEN")).build()) {
            return lockd.lead(arguments.get(0), options, lease -> {
                log("leading with token " + Long.toUnsignedString(lease.token()));
                try {
                    return work(lease, arguments.subList(2, arguments.size()));
                } finally {
                    log("stopped leading: " + reason(lease));
                }
            });
        } catch (InterruptedException shutdown) {
            return 0;
        } catch (IOException | IllegalArgumentException error) {
            log(error.getMessage());
            return 1;
        }
    }

    public static void main(String[] arguments) throws ReflectiveOperationException {
        String ttlMs = setting("LOCKD_TTL_MS", "10000");
        if (arguments.length < 3 || !ttlMs.matches("[1-9][0-9]{0,8}")) {
            System.err.println("usage: [LOCKD_GATEWAYS=URL,...] [LOCKD_TTL_MS=N] java -cp LOCKD_JAR Election.java"
                    + " NAME VALUE COMMAND [ARGUMENT...]");
            System.exit(64);
        }
        ignoreTerminalStop();
        Thread main = Thread.currentThread();
        CompletableFuture<Integer> status = new CompletableFuture<>();
        // On SIGHUP, SIGINT or SIGTERM, wait until the main thread has resigned.
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            main.interrupt();
            Runtime.getRuntime().halt(status.join());
        }));
        try {
            status.complete(campaign(List.of(arguments), Long.parseLong(ttlMs)));
        } finally {
            status.complete(1); // has no effect unless campaign() has thrown an exception
        }
        System.exit(status.join());
    }

    private static String reason(Lease lease) {
        if (!lease.isCancelled()) {
            return "resigning";
        }
        return switch (lease.onCancel().join()) {
            case RECALLED -> "the lock was recalled";
            case REVOKED -> "the lease has ended or was revoked";
            case LOST -> "the lease could not be renewed in time";
            case CANCELLED -> "resigning";
        };
    }

    private static String setting(String name, String otherwise) {
        String value = System.getenv(name);
        return value == null || value.isEmpty() ? otherwise : value;
    }

    private static void log(String text) {
        System.err.println("election: " + text);
    }
}
