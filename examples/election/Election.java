// SPDX-License-Identifier: Apache-2.0
// Leader election through lockd-web, for Java 17 or later. See README.md.
//
//   java Election.java NAME VALUE COMMAND [ARGUMENT...]
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

public final class Election {
    private static final long RETRY_MS = 100;

    /** Status 0 means that the outcome is unknown. */
    private record Reply(int status, String text, String token, boolean recalled, long stopAt) {}

    private final HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final String[] gateways = setting("LOCKD_GATEWAYS", "http://127.0.0.1:7680").split(",");
    private final long ttlMs = Long.parseLong(setting("LOCKD_TTL_MS", "10000"));
    private final long requestMs = ttlMs / 5; // how long one gateway may take to respond
    private final long stopMs = ttlMs / 10; // the work is stopped this long before the lease ends
    private final String name;
    private final String value;
    private final List<String> command;
    private int gateway;

    private Election(List<String> arguments) {
        name = arguments.get(0);
        value = arguments.get(1);
        command = arguments.subList(2, arguments.size());
    }

    /**
     * The leader's work: replace this method. It must pass the token to every resource that it changes, and end
     * promptly when its thread is interrupted. Returns an exit status.
     */
    private int work(String token) throws IOException, InterruptedException {
        ProcessBuilder builder = new ProcessBuilder(command).inheritIO();
        builder.environment().put("LOCKD_LOCK", name);
        builder.environment().put("LOCKD_TOKEN", token);
        Process child = builder.start();
        try {
            return child.waitFor();
        } finally {
            child.destroyForcibly().onExit().join();
        }
    }

    /** Sends one request. If its outcome is unknown, the next request goes to the next gateway. */
    private Reply post(String action, String fields, long timeoutMs) throws InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(gateways[gateway] + "/v1/lease/" + action))
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString("{\"name\":" + quote(name) + "," + fields + "}"));
        String bearer = setting("LOCKD_BEARER_TOKEN", "");
        if (!bearer.isEmpty()) request.header("Authorization", "Bearer " + bearer);
        long sent = now();
        var pending = http.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString());
        try {
            HttpResponse<String> response = pending.get(sent + timeoutMs - now(), MILLISECONDS);
            int status = response.statusCode();
            String text = response.body().strip();
            if (status >= 500) throw new IOException("status " + status);
            if (status != 200 || action.equals("release")) return new Reply(status, text, null, false, 0);
            // The lease counts from when the request was sent, not from when the response arrived.
            long stopAt = sent + Long.parseLong(field(text, "lease_ms")) - stopMs;
            return new Reply(status, text, field(text, "token"), field(text, "recalled").equals("true"), stopAt);
        } catch (ExecutionException | IOException | TimeoutException error) {
            log(action + " through " + gateways[gateway] + " failed: " + error);
            gateway = (gateway + 1) % gateways.length;
            return new Reply(0, "", null, false, 0);
        } finally {
            pending.cancel(true);
        }
    }

    /** Releases a lease or withdraws a request. If no gateway responds, it expires. */
    private void release(String key, String text) throws InterruptedException {
        for (int i = 0; i < gateways.length; i++) {
            if (post("release", quote(key) + ":" + quote(text), requestMs).status != 0) break;
        }
    }

    /** Waits for the lease. */
    private Reply campaign() throws IOException, InterruptedException {
        UUID id = UUID.randomUUID(); // with the same ID, every gateway finds the same queue position or grant
        try {
            while (true) {
                String fields = "\"value\":" + quote(value) + ",\"request_id\":\"" + id + "\",\"ttl_ms\":" + ttlMs
                        + ",\"wait_ms\":" + ttlMs;
                Reply reply = post("acquire", fields, ttlMs + requestMs);
                // If the response was delayed, repeating the request renews the lease.
                if (reply.status == 200 && reply.stopAt - now() > ttlMs / 4) return reply;
                if (reply.status >= 300) release("request_id", id.toString());
                if (reply.status == 409) id = UUID.randomUUID();
                else if (reply.status >= 300) throw new IOException("cannot campaign: " + reply.text);
                if (reply.status != 202) Thread.sleep(RETRY_MS);
            }
        } catch (InterruptedException shutdown) {
            release("request_id", id.toString());
            throw shutdown;
        }
    }

    /** Renews the lease until the leader must stop or the worker has ended. Returns the reason. */
    private String keep(Reply lease, Thread worker) throws InterruptedException {
        long pauseMs = (lease.stopAt - now()) / 3;
        while (!lease.recalled) {
            MILLISECONDS.timedJoin(worker, Math.min(pauseMs, lease.stopAt - now()));
            if (!worker.isAlive()) return "resigning";
            if (now() >= lease.stopAt) return "the lease could not be renewed in time";
            Reply reply = post("renew", "\"token\":" + quote(lease.token), Math.min(requestMs, lease.stopAt - now()));
            if (reply.status == 409) return "the lease has ended or was revoked";
            if (reply.status == 200) lease = reply;
            pauseMs = reply.status == 200 ? (lease.stopAt - now()) / 3 : RETRY_MS;
        }
        return "the lock was recalled";
    }

    /** Runs the work for one term. Returns its exit status if it ended by itself, and otherwise null. */
    private Integer lead(Reply lease) throws InterruptedException {
        CompletableFuture<Integer> status = new CompletableFuture<>();
        Thread worker = new Thread(() -> {
            try {
                status.complete(work(lease.token));
            } catch (InterruptedException stopped) {
                status.complete(null);
            } catch (IOException error) {
                log(error.getMessage());
            } finally {
                status.complete(1); // has no effect unless the work has failed
            }
        });
        log("leading with token " + lease.token);
        worker.start();
        String reason = "resigning";
        try {
            reason = keep(lease, worker);
        } finally {
            worker.interrupt();
            status.join(); // release only after the work has stopped
            log("stopped leading: " + reason);
            release("token", lease.token);
        }
        return status.join();
    }

    private int run() {
        try {
            Integer status = null;
            while (status == null) status = lead(campaign());
            return status;
        } catch (InterruptedException shutdown) {
            return 0;
        } catch (IOException error) {
            log(error.getMessage());
            return 1;
        }
    }

    public static void main(String[] arguments) {
        if (arguments.length < 3 || !setting("LOCKD_TTL_MS", "10000").matches("[1-9][0-9]{0,8}")) {
            System.err.println("usage: [LOCKD_GATEWAYS=URL,...] [LOCKD_TTL_MS=N] java Election.java NAME VALUE COMMAND"
                    + " [ARGUMENT...]");
            System.exit(64);
        }
        Thread main = Thread.currentThread();
        CompletableFuture<Integer> status = new CompletableFuture<>();
        // On SIGINT or SIGTERM, wait until the main thread has resigned.
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            main.interrupt();
            Runtime.getRuntime().halt(status.join());
        }));
        try {
            status.complete(new Election(List.of(arguments)).run());
        } finally {
            status.complete(1); // has no effect unless run() has thrown an exception
        }
        System.exit(status.join());
    }

    // The standard library has no JSON support. A lease is a flat object of numbers and booleans, so these two
    // methods are sufficient.
    private static String field(String json, String key) throws IOException {
        Matcher matcher = Pattern.compile("\"" + key + "\"\\s*:\\s*\"?([0-9]+|true|false)").matcher(json);
        if (!matcher.find()) throw new IOException("the response has no field " + key);
        return matcher.group(1);
    }

    private static String quote(String text) {
        StringBuilder json = new StringBuilder("\"");
        for (char c : text.toCharArray()) {
            json.append(c < ' ' || c == '"' || c == '\\' ? String.format("\\u%04x", (int) c) : c);
        }
        return json.append('"').toString();
    }

    private static String setting(String name, String otherwise) {
        String value = System.getenv(name);
        return value == null || value.isEmpty() ? otherwise : value;
    }

    private static long now() {
        return System.nanoTime() / 1_000_000;
    }

    private static void log(String text) {
        System.err.println("election: " + text);
    }
}
