// SPDX-License-Identifier: Apache-2.0
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.ThreadFactory;

/** With LOCKD_TEST_VIRTUAL_THREADS, which needs Java 21, the tests call the package from virtual threads. */
final class VirtualThreads {
    static final boolean ENABLED = !System.getenv().getOrDefault("LOCKD_TEST_VIRTUAL_THREADS", "").isEmpty();
    static final ThreadFactory FACTORY = ENABLED ? virtualFactory() : Thread::new;

    /** A loopback connection. A virtual thread that is interrupted in a read loses it. */
    static final class Connection implements AutoCloseable {
        private final Socket reader;
        private final Socket writer;

        Connection() throws IOException {
            try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
                reader = new Socket(listener.getInetAddress(), listener.getLocalPort());
                writer = listener.accept();
            }
        }

        /** Blocks until the timeout, or until the connection is closed. */
        int read(int timeoutMs) throws IOException {
            reader.setSoTimeout(timeoutMs);
            return reader.getInputStream().read();
        }

        @Override
        public void close() throws IOException {
            writer.close();
            reader.close();
        }
    }

    private VirtualThreads() {
    }

    /** Runs the body of main(). An exception ends the JVM with status 1. */
    static void runMain(Runnable body) throws InterruptedException {
        Thread thread = FACTORY.newThread(body);
        thread.setUncaughtExceptionHandler((failed, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        thread.start();
        thread.join();
    }

    private static ThreadFactory virtualFactory() {
        try {
            Object builder = Thread.class.getMethod("ofVirtual").invoke(null);
            return (ThreadFactory) Class.forName("java.lang.Thread$Builder").getMethod("factory").invoke(builder);
        } catch (ReflectiveOperationException error) {
            throw new IllegalStateException("LOCKD_TEST_VIRTUAL_THREADS needs Java 21 or later", error);
        }
    }
}
