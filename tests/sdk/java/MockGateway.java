// SPDX-License-Identifier: Apache-2.0
import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A gateway on the loopback interface. By default, it grants every request. */
final class MockGateway implements AutoCloseable {
    /** The largest token, which neither a signed long nor a double can represent. */
    static final String TOKEN = "18446744073709551615";

    private final HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final Map<String, Handler> handlers = new ConcurrentHashMap<>();
    private final List<Request> requests = new CopyOnWriteArrayList<>();

    /** A handler that returns without a response closes the connection. */
    interface Handler {
        void handle(Request request) throws Exception;
    }

    static final class Request {
        final HttpExchange exchange;
        final String action;
        final String body;

        Request(HttpExchange exchange) throws IOException {
            this.exchange = exchange;
            action = exchange.getRequestURI().getPath().replaceFirst(".*/", "");
            body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
        }

        /** Returns a simple field of the body, or null. */
        String field(String name) {
            Matcher matcher = Pattern.compile('"' + name + "\":\"?([^\",}]*)").matcher(body);
            return matcher.find() ? matcher.group(1) : null;
        }

        void reply(int code, String text) throws IOException {
            exchange.sendResponseHeaders(code, 0);
            exchange.getResponseBody().write(text.getBytes(UTF_8));
            exchange.getResponseBody().flush();
        }

        void grant(long ttlMs, long leaseMs, int version, boolean recalled) throws IOException {
            reply(200, "{\"held\":true,\"token\":\"" + TOKEN + "\",\"ttl_ms\":" + ttlMs + ",\"lease_ms\":" + leaseMs
                    + ",\"ttl_version\":" + version + ",\"recalled\":" + recalled
                    + ",\"later\":[{\"a\":-1.5e3},null]}");
        }

        /** The short TTL causes frequent renewals, and the long lease lets a busy machine miss them. */
        void grant() throws IOException {
            grant(3000, 60_000, 1, false);
        }

        void queue() throws IOException {
            reply(202, "{\"held\":false}");
        }

        void refuse(int code, String status) throws IOException {
            reply(code, "{\"error\":{\"status\":\"" + status + "\",\"message\":\"text of " + status + "\"}}");
        }

        void freeze() throws InterruptedException {
            Thread.sleep(Long.MAX_VALUE);
        }
    }

    MockGateway() throws IOException {
        on("acquire", Request::grant);
        on("renew", Request::grant);
        on("release", request -> request.reply(200, "{}"));
        server.createContext("/", exchange -> {
            try (exchange) {
                Request request = new Request(exchange);
                requests.add(request);
                handlers.get(request.action).handle(request);
            } catch (Exception error) {
                throw new IOException(error);
            }
        });
        server.setExecutor(threads);
        server.start();
    }

    /** Serves the next requests for an action with these handlers in turn, and all further ones with the last. */
    void on(String action, Handler... script) {
        int before = requests(action).size();
        handlers.put(action, request ->
                script[Math.max(0, Math.min(script.length - 1, requests(action).indexOf(request) - before))]
                        .handle(request));
    }

    String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort();
    }

    List<Request> requests(String action) {
        return requests.stream().filter(request -> request.action.equals(action)).toList();
    }

    /** Returns the distinct values of a field in the requests for an action. */
    List<String> sent(String action, String field) {
        return requests(action).stream().map(request -> request.field(field)).filter(value -> value != null).distinct()
                .toList();
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }
}
