// SPDX-License-Identifier: Apache-2.0
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.function.LongSupplier;

/** The lease clock, with simulated system clocks. */
final class ClockTests {
    private static long monotonicMs;
    private static long wallOffsetMs;
    private static int pauses; // of 5 s, each before a reading of the wall clock

    private ClockTests() {
    }

    public static void main(String[] arguments) throws Exception {
        Suite.run(ClockTests.class);
    }

    private static Callable<Object> clock(String uptimePath) throws Exception {
        monotonicMs = 0;
        Constructor<?> constructor = Class.forName("lockd.Clock").getDeclaredConstructors()[0];
        constructor.setAccessible(true);
        Object clock = constructor.newInstance((LongSupplier) () -> monotonicMs, (LongSupplier) () -> {
            monotonicMs += pauses-- > 0 ? 5000 : 0;
            return monotonicMs + wallOffsetMs;
        }, uptimePath);
        Method now = clock.getClass().getDeclaredMethod("now");
        now.setAccessible(true);
        return () -> now.invoke(clock);
    }

    static void testUptimeDistinguishesSleepFromSteps() throws Exception {
        Path uptime = Files.createTempFile("uptime", "");
        try {
            Callable<Object> clock = clock(Files.writeString(uptime, "99.50 7.00\n").toString());
            for (long stepMs : new long[] {3_600_000, -7_200_000}) {
                wallOffsetMs += stepMs;
                Suite.equal(0L, clock.call());
            }
            wallOffsetMs += 15_250;
            Files.writeString(uptime, "114.75 7.00\n");
            Suite.equal(15_250L, clock.call());
            wallOffsetMs -= 60_000; // a sleep and a step together
            Files.delete(Files.writeString(uptime, "115.25 7.00\n")); // the file cannot be opened again
            Suite.equal(15_750L, clock.call());
        } finally {
            Files.deleteIfExists(uptime);
        }
    }

    static void testWithoutUptimeOnlyForwardJumpsCount() throws Exception {
        Callable<Object> clock = clock("");
        for (long stepMs : new long[] {-60_000, 600, 600}) {
            wallOffsetMs += stepMs;
            Suite.equal(0L, clock.call());
        }
        wallOffsetMs += 15_000;
        Suite.equal(15_000L, clock.call());
        Suite.equal(15_000L, clock.call());
    }

    static void testPauseIsNoSleep() throws Exception {
        Callable<Object> clock = clock("");
        pauses = 3;
        clock.call();
        Suite.equal(monotonicMs, clock.call());
    }
}
