// SPDX-License-Identifier: Apache-2.0
import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/**
 * Grants leases that are renewed every 100 ms and last for ten minutes, so that a slow machine loses none. The token of
 * a lock's leader is one more than the number of its renewals.
 */
final class MockGateway implements AutoCloseable {
    record Answer(int code, String body) {
    }

    // Other answers, by action and name, such as "renew a".
    final Map<String, Answer> once = new ConcurrentHashMap<>();
    final Map<String, Answer> always = new ConcurrentHashMap<>();

    private final Map<String, Integer> counts = new ConcurrentHashMap<>();
    /** An HTTP client that fails can leave a request incomplete, which must not block the others. */
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final HttpServer server;

    MockGateway() throws IOException {
        System.setProperty("sun.net.httpserver.nodelay", "true");
        server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 256);
        server.createContext("/", this::serve);
        server.setExecutor(threads);
        server.start();
    }

    static Answer conflict(String status) {
        return new Answer(409, "{\"error\":{\"status\":\"" + status + "\",\"message\":\"the cause\"}}");
    }

    String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort();
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }

    private void serve(HttpExchange exchange) throws IOException {
        try (exchange) {
            String body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
            String action = exchange.getRequestURI().getPath().replaceFirst(".*/", "");
            Answer answer = switch (action) {
                case "batch" -> answerAll(body.lines().toList());
                case "election" -> new Answer(200, "{\"leader\":{\"token\":\"" + (1 + counts.getOrDefault(
                        exchange.getRequestURI().getQuery().replace("name=", "renew "), 0)) + "\"}}");
                default -> body.startsWith("{\"leases\"") ? answerList(body) : answer(action, body);
            };
            exchange.sendResponseHeaders(answer.code(), 0);
            exchange.getResponseBody().write(answer.body().getBytes(UTF_8));
        }
    }

    /** A lease with another answer must be renewed alone. */
    private Answer answerList(String body) {
        List<Integer> results = new ArrayList<>();
        for (String entry : body.split("},")) {
            String key = "renew " + field(entry, "name");
            boolean isSpecial = always.containsKey(key) || once.containsKey(key);
            counts.merge(key, isSpecial ? 0 : 1, Integer::sum);
            results.add(isSpecial ? 0 : 600_000);
        }
        return new Answer(200, "{\"leases_ms\":" + results + "}");
    }

    private Answer answerAll(List<String> lines) {
        StringBuilder text = new StringBuilder("{\"accepted\":" + lines.size() + "}\n");
        for (int i = 0; i < lines.size(); i++) {
            Answer answer = answer(field(lines.get(i), "action"), lines.get(i));
            text.append("{\"index\":" + i + ",\"status\":" + answer.code() + ",\"body\":" + answer.body() + "}\n");
        }
        return new Answer(200, text.toString());
    }

    private Answer answer(String action, String body) {
        String key = action + " " + field(body, "name");
        counts.merge(key, 1, Integer::sum);
        Answer special = always.get(key);
        if (once.containsKey(key)) {
            special = once.remove(key);
            new CompletableFuture<>().completeOnTimeout(null, 2, TimeUnit.MILLISECONDS).join(); // for a late grant
        }
        return special != null ? special : new Answer(200, "{\"token\":\"7\",\"ttl_ms\":500,\"lease_ms\":600000}");
    }

    private static String field(String json, String name) {
        int begin = json.indexOf("\"" + name + "\":\"") + name.length() + 4;
        return json.substring(begin, json.indexOf('"', begin));
    }
}
