// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.File;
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
            String program = mainJarOrClass().replaceAll(".*[/\\\\]|^([a-z]\\w*\\.)+(?=[A-Z])", "");
            return String.format("%.40s", program).replaceAll("\\p{C}|^$", "_") + " (pid "
                    + ProcessHandle.current().pid() + " on "
                    + String.format("%.64s", host()).replaceAll("[^\\w.-]|^$", "_") + ")";
        } catch (SecurityException hidden) {
            return "java";
        }
    }

    /** The command also has the arguments, which may be secret. With -jar, the class path is the JAR file. */
    private static String mainJarOrClass() {
        String command = System.getProperty("sun.java.command", "java") + " ";
        String classPath = System.getProperty("java.class.path", "");
        return command.startsWith(classPath + " ") ? classPath : command.split(" ", 2)[0];
    }

    /** InetAddress.getLocalHost() can wait for DNS. Unlike a channel, the stream works in an interrupted thread. */
    private static String host() {
        try (InputStream name = new FileInputStream("/proc/sys/kernel/hostname")) {
            return read(name);
        } catch (IOException notLinux) {
            String name = System.getenv().getOrDefault("COMPUTERNAME", System.getenv().getOrDefault("HOSTNAME", ""));
            return name.isEmpty() && File.separatorChar == '/' ? runHostname() : name;
        }
    }

    /** For macOS and the BSDs. An error that left the static initializer would make every later acquire fail. */
    private static String runHostname() {
        try (InputStream name = new ProcessBuilder("/bin/hostname").start().getInputStream()) {
            return read(name);
        } catch (IOException | UnsupportedOperationException | OutOfMemoryError noProcessOrThread) {
            return "";
        }
    }

    private static String read(InputStream name) throws IOException {
        byte[] bytes = new byte[256];
        return new String(bytes, 0, Math.max(0, name.read(bytes)), StandardCharsets.UTF_8).strip();
    }
}
