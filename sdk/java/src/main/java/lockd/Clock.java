// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.util.function.LongSupplier;

/**
 * Adds the time of system sleep to the JVM's monotonic clock, which omits it on Linux and macOS. A sleep shows as a
 * jump of the wall clock. Linux's uptime distinguishes it from a step of that clock; elsewhere, a forward step counts
 * as a sleep. Reading the clock needs no memory and no new descriptor.
 */
final class Clock {
    private static final long JUMP_MS_MIN = 50;
    private static final long UNCONFIRMED_SLEEP_MS_MIN = 1000;

    private final LongSupplier monotonic;
    private final LongSupplier wall;
    private final LongSupplier uptime = this::readUptimeMs;
    private final byte[] text = new byte[64];
    private final long firstUptimeOffsetMs;
    private RandomAccessFile uptimeFile; // or null
    private volatile long wallOffsetMs;
    private volatile long sleptMs;

    Clock(LongSupplier monotonic, LongSupplier wall, String uptimePath) {
        this.monotonic = monotonic;
        this.wall = wall;
        try {
            uptimeFile = new RandomAccessFile(uptimePath, "r");
        } catch (IOException | SecurityException unavailable) {
            // The wall clock decides alone.
        }
        wallOffsetMs = offsetOf(wall);
        firstUptimeOffsetMs = offsetOf(uptime);
    }

    long now() {
        long ms = monotonic.getAsLong();
        if (Math.abs(wall.getAsLong() - ms - wallOffsetMs) > JUMP_MS_MIN) {
            measureSleep();
        }
        return ms + sleptMs;
    }

    private synchronized void measureSleep() {
        long offsetMs = offsetOf(wall);
        long confirmedMs = offsetOf(uptime) - firstUptimeOffsetMs;
        if (uptimeFile != null) {
            sleptMs = Math.max(sleptMs, confirmedMs);
        } else if (offsetMs - wallOffsetMs > UNCONFIRMED_SLEEP_MS_MIN) {
            sleptMs += offsetMs - wallOffsetMs;
        }
        wallOffsetMs = offsetMs; // last, so that other threads wait for the result
    }

    /** Returns how far a clock is ahead of the monotonic one. A pause between the readings must not count. */
    private long offsetOf(LongSupplier clock) {
        for (long toleranceMs = 2; ; toleranceMs *= 2) {
            long beforeMs = monotonic.getAsLong();
            long ms = clock.getAsLong();
            if (monotonic.getAsLong() - beforeMs <= toleranceMs) {
                return ms - beforeMs;
            }
        }
    }

    /** The file begins with seconds that have two decimal places. */
    private long readUptimeMs() {
        long hundredths = 0;
        try {
            if (uptimeFile != null) {
                uptimeFile.seek(0);
                for (int i = 0, size = uptimeFile.read(text); i < size && text[i] != ' '; i++) {
                    hundredths = text[i] == '.' ? hundredths : 10 * hundredths + text[i] - '0';
                }
            }
        } catch (IOException unreadable) {
            uptimeFile = null;
        }
        return 10 * hundredths;
    }
}
