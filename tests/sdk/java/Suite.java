// SPDX-License-Identifier: Apache-2.0
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.logging.LogManager;

/** A test runner and its assertions. */
final class Suite {
    static final int PATIENCE_S = 60;

    interface Action {
        void run() throws Exception;
    }

    /** A call on another thread. */
    static final class Background {
        private final CompletableFuture<Object> result = new CompletableFuture<>();
        private final Thread thread;

        Background(Callable<?> call) {
            thread = VirtualThreads.FACTORY.newThread(() -> {
                try {
                    result.complete(call.call());
                } catch (Exception | AssertionError error) {
                    result.completeExceptionally(error);
                }
            });
            thread.setDaemon(true);
            thread.start();
        }

        void interrupt() {
            thread.interrupt();
        }

        Object get() throws Exception {
            try {
                return await(result);
            } catch (ExecutionException error) {
                throw error.getCause() instanceof Exception cause ? cause : error;
            }
        }
    }

    private Suite() {
    }

    /** Runs the static methods whose names begin with "test". After a success, the JVM must exit by itself. */
    static void run(Class<?> tests) throws InterruptedException {
        VirtualThreads.runMain(() -> runAll(tests));
    }

    private static void runAll(Class<?> tests) {
        LogManager.getLogManager().reset();
        Method[] methods = Arrays.stream(tests.getDeclaredMethods()).filter(test -> test.getName().startsWith("test"))
                .sorted(Comparator.comparing(Method::getName)).toArray(Method[]::new);
        boolean failed = methods.length == 0;
        for (Method test : methods) {
            try {
                test.invoke(null);
                check(!Thread.interrupted(), test.getName() + " has left an interrupt behind");
                System.out.println("ok: " + test.getName());
            } catch (ReflectiveOperationException error) {
                System.out.println("FAILED: " + test.getName());
                error.printStackTrace(System.out);
                Thread.interrupted();
                failed = true;
            }
        }
        if (failed) {
            System.exit(1);
        }
    }

    static void check(boolean condition, Object what) {
        if (!condition) {
            throw new AssertionError(what);
        }
    }

    static void equal(Object expected, Object actual) {
        check(Objects.equals(expected, actual), "expected " + expected + ", got " + actual);
    }

    static <T extends Exception> T fails(Class<T> type, String text, Action action) {
        try {
            action.run();
        } catch (Exception error) {
            if (error.getClass() != type || !String.valueOf(error.getMessage()).contains(text)) {
                throw new AssertionError("expected " + type.getName() + " with '" + text + "'", error);
            }
            return type.cast(error);
        }
        throw new AssertionError("expected " + type.getName());
    }

    static <T> T await(CompletableFuture<T> future) throws Exception {
        return future.get(PATIENCE_S, TimeUnit.SECONDS);
    }

    static void eventually(String what, Callable<Boolean> condition) throws Exception {
        long untilNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_S);
        while (!condition.call()) {
            check(System.nanoTime() - untilNs < 0, "timed out: " + what);
            Thread.sleep(10);
        }
    }

    /** Interrupts the current thread from another one, as an application does. */
    static void interruptFromOutside() {
        Thread current = Thread.currentThread();
        CompletableFuture.runAsync(current::interrupt, work -> new Thread(work).start()).join();
    }

    static Void sleepUntilInterrupted() throws InterruptedException {
        TimeUnit.SECONDS.sleep(PATIENCE_S);
        throw new AssertionError("the task was not interrupted");
    }
}
