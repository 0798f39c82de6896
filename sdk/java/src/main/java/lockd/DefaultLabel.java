// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/** The label of a request that sets none. */
final class DefaultLabel {
    /** This is the form by which {@code lockctl why} recognizes a process. It fits the limit of 256 bytes. */
    static final String TEXT = describeProcess();

    private DefaultLabel() {
    }

    private static String describeProcess() {
        try {
            // The first word is the JAR file or the main class. The arguments after it may be secret.
            String main = System.getProperty("sun.java.command", "java").split(" ", 2)[0];
            String program = main.replaceAll(".*[/\\\\]|^([a-z]\\w*\\.)+(?=[A-Z])", "");
            return String.format("%.40s", program).replaceAll("\\p{C}|^$", "_") + " (pid "
                    + ProcessHandle.current().pid() + " on "
                    + String.format("%.64s", host()).replaceAll("[^\\w.-]|^$", "_") + ")";
        } catch (SecurityException hidden) {
            return "java";
        }
    }

    /** InetAddress.getLocalHost() can wait for DNS. Unlike a channel, the stream works in an interrupted thread. */
    private static String host() {
        try (InputStream name = new FileInputStream("/proc/sys/kernel/hostname")) {
            byte[] bytes = new byte[256];
            return new String(bytes, 0, Math.max(0, name.read(bytes)), StandardCharsets.UTF_8).strip();
        } catch (IOException notLinux) {
            return System.getenv().getOrDefault("COMPUTERNAME", System.getenv().getOrDefault("HOSTNAME", ""));
        }
    }
}
