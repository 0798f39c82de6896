// SPDX-License-Identifier: Apache-2.0
import java.io.FileInputStream;
import java.io.IOException;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import lockd.Lease;
import lockd.LockOptions;
import lockd.LockdClient;

/** FaultProgram URL signal|renewal FAULT: a holder whose JVM has a fault, and has never handled a loss before. */
final class FaultProgram {
    private static final LockOptions DEFAULTS = LockOptions.defaults();
    private static final AtomicInteger STEPS = new AtomicInteger(); // that the holders have completed
    private static final List<AutoCloseable> REPAIRS = new ArrayList<>();
    private static volatile Object[] ballast;
    private static LockdClient client;
    private static Object clock;

    private FaultProgram() {
    }

    public static void main(String[] arguments) throws Exception {
        client = LockdClient.builder(arguments[0]).onError(error -> { }).build();
        clock = field("Time", "CLOCK").get(null);
        pause(1);
        if (arguments[1].equals("signal")) {
            checkSignal(arguments[2]);
        } else {
            checkRenewal(arguments[2]);
        }
        client.withLock("afterwards", DEFAULTS, lease -> awaitRenewals("afterwards", 2));
    }

    static Field field(String type, String name) throws ReflectiveOperationException {
        Field field = Class.forName("lockd." + type).getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }

    /** The deadline passes, as in a system sleep, while the fault lasts. No holder polls its lease. */
    private static void checkSignal(String fault) throws Exception {
        Lease plain = client.acquire("plain", DEFAULTS);
        plain.onCancel().thenRun(STEPS::incrementAndGet);
        plain.onLoss().thenApply(reason -> reason).whenComplete((reason, error) -> STEPS.incrementAndGet());
        startHolder(() -> client.withLock("task", DEFAULTS, FaultProgram::work));
        startHolder(() -> client.withLock("group", DEFAULTS.moreNames("more"), FaultProgram::work));
        startHolder(() -> client.withLock("outer", DEFAULTS,
                outer -> client.lead("inner", DEFAULTS, FaultProgram::work)));
        awaitSteps(3);
        Field slept = field("Clock", "sleptMs");
        for (int i = 0; i < 1000; i++) { // reflection allocates during its first calls
            slept.setLong(clock, slept.getLong(clock));
        }
        begin(fault);
        slept.setLong(clock, 3_600_000);
        awaitSteps(3 + 2 + 3);
        pause(1000); // so that the releases meet the fault too
        repair();
        // A lock whose release has failed must expire.
        for (String name : List.of("task", "more", "outer")) {
            Suite.eventually("the last renewal of " + name, () -> {
                long before = renewals(name);
                awaitRenewals("plain", 3);
                return renewals(name) == before;
            });
        }
    }

    private static void startHolder(Suite.Action call) {
        Thread thread = new Thread(() -> {
            try {
                call.run();
            } catch (Exception | OutOfMemoryError expected) {
                // The task has counted its interrupt.
            }
        });
        thread.setDaemon(true);
        thread.start();
    }

    private static Void work(Lease lease) throws InterruptedException {
        STEPS.incrementAndGet();
        try {
            Thread.sleep(Long.MAX_VALUE);
            return null;
        } finally {
            STEPS.addAndGet(lease.isCancelled() ? 1 : 0);
        }
    }

    private static void awaitSteps(int count) {
        while (STEPS.get() < count) {
            pause(10);
        }
    }

    /** The leases are renewed in a list. */
    private static void checkRenewal(String fault) throws Exception {
        List<Lease> leases = new ArrayList<>();
        for (int i = 0; i < 40; i++) {
            leases.add(client.acquire("lock" + i, DEFAULTS));
        }
        awaitRenewals("lock0", 3);
        begin(fault);
        pause(1500);
        repair();
        for (Lease lease : leases) {
            awaitRenewals(lease.name(), 1);
            Suite.check(!lease.isCancelled(), lease + " is cancelled");
        }
        leases.forEach(Lease::close);
    }

    private static long renewals(String name) throws Exception {
        return client.leader(name).orElseThrow().token();
    }

    private static Void awaitRenewals(String name, int count) throws Exception {
        long wanted = renewals(name) + count;
        Suite.eventually("renewals of " + name, () -> renewals(name) >= wanted);
        return null;
    }

    private static void pause(long ms) {
        LockSupport.parkNanos(ms * 1_000_000);
    }

    private static void begin(String fault) throws Exception {
        switch (fault) {
            case "memory" -> fillHeap();
            case "threads" -> exhaustThreads();
            case "descriptors" -> exhaustDescriptors();
            case "loop" -> abortLoopActions();
            default -> throw new IllegalArgumentException(fault);
        }
    }

    private static void repair() throws Exception {
        ballast = null;
        for (AutoCloseable repair : REPAIRS) {
            repair.close();
        }
    }

    /** Threads that fail set memory free, so this takes several rounds. Large arrays keep the collections short. */
    private static void fillHeap() {
        for (int size = 4096; size > 0; size /= 8) {
            try {
                while (true) {
                    Object[] next = new Object[size];
                    next[0] = ballast;
                    ballast = next;
                }
            } catch (OutOfMemoryError full) {
                pause(size > 1 ? 100 : 0);
            }
        }
    }

    /** The idle workers end. A factory refuses new ones, because root ignores RLIMIT_NPROC. */
    private static void exhaustThreads() throws Exception {
        ThreadPoolExecutor workers = (ThreadPoolExecutor) field("Threads", "WORKERS").get(null);
        ThreadFactory factory = workers.getThreadFactory();
        REPAIRS.add(() -> workers.setThreadFactory(factory));
        workers.setThreadFactory(work -> {
            throw new OutOfMemoryError("unable to create native thread");
        });
        workers.setKeepAliveTime(1, TimeUnit.NANOSECONDS);
        Suite.eventually("the end of the workers", () -> workers.getPoolSize() == 0);
    }

    /** The HTTP clients end too, as after an error in their threads, so their replacements lack descriptors. */
    private static void exhaustDescriptors() throws Exception {
        Thread.getAllStackTraces().keySet().stream().filter(thread -> thread.getName().endsWith("SelectorManager"))
                .forEach(Thread::interrupt);
        for (int round = 0; round < 100; round++) {
            try {
                while (true) {
                    REPAIRS.add(new FileInputStream("/dev/null"));
                }
            } catch (IOException exhausted) {
                pause(1);
            }
        }
        // Which classes the package first needs during the fault depends on timing. It never needs this one earlier.
        Class.forName("lockd.Observation");
    }

    /** Nearly every step of a request reads the clock. Each place at which the event loop does so fails twice. */
    private static void abortLoopActions() throws Exception {
        Field source = field("Clock", "monotonic");
        LongSupplier real = (LongSupplier) source.get(clock);
        List<String> failed = new ArrayList<>();
        source.set(clock, (LongSupplier) () -> {
            if (Thread.currentThread().getName().equals("lockd-loop")) {
                String place = StackWalker.getInstance().walk(frames -> frames.skip(3).limit(2).toList()).toString();
                if (!place.matches(".*(noteFailure|Clock).*") && failed.indexOf(place) == failed.lastIndexOf(place)) {
                    failed.add(place);
                    throw new OutOfMemoryError(place);
                }
            }
            return real.getAsLong();
        });
        client.withLock("meanwhile", DEFAULTS, lease -> null);
    }
}
