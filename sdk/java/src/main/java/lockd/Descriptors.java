// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Shares of the descriptor limit. They are small, because connections stay open at each gateway that was used, and a
 * window admits several times its size while requests are overdue.
 */
final class Descriptors {
    static final int LIMIT = readLimit();
    /** A poll in a batch takes less CPU time, and its delay does not matter so far from the head of a queue. */
    static final int LONG_POLLS_MAX = Math.min(LIMIT / 8, 300);
    /** Of each kind of request, so that a burst reuses a few connections instead of opening one for each request. */
    static final int WINDOW_SIZE = Math.min((LIMIT + 31) / 32, 32);

    private static final int ASSUMED_LIMIT = 10_240; // as on macOS

    private Descriptors() {
    }

    private static int readLimit() {
        try (InputStream limits = new FileInputStream("/proc/self/limits")) {
            Matcher line = Pattern.compile("Max open files +(\\d{1,9})")
                    .matcher(new String(limits.readAllBytes(), StandardCharsets.US_ASCII));
            return line.find() ? Integer.parseInt(line.group(1)) : ASSUMED_LIMIT;
        } catch (IOException | SecurityException unavailable) {
            return ASSUMED_LIMIT;
        }
    }
}
