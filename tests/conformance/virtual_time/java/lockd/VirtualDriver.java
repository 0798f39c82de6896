// SPDX-License-Identifier: Apache-2.0
package lockd;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.reflect.Proxy;
import java.net.Authenticator;
import java.net.CookieHandler;
import java.net.ProxySelector;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import java.util.function.BiFunction;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;

/** The Java package in virtual time, and its transport. See simulation.py. */
final class VirtualDriver extends HttpClient {
    private static final BufferedReader INPUT = new BufferedReader(new InputStreamReader(System.in, UTF_8));

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        String[] urls = System.getenv().getOrDefault("URLS", "http://127.0.0.1").split(",");
        LockdClient client = LockdClient.builder(urls).sslContext(SSLContext.getInstance("TLS"))
                .httpClient(builder -> new VirtualDriver()).onError(error -> { }).build();
        for (int i = 1; i < arguments.length; i++) {
            String name = String.valueOf(i - 1);
            String[] times = arguments[i].split(":");
            Threads.WORKERS.submit(() -> ask("done " + name + " " + runJob(client, name, times)));
        }
        Threads.runUntil(Long.parseLong(arguments[0]));
        System.exit(0);
    }

    private static String runJob(LockdClient client, String name, String[] times) throws InterruptedException {
        sleepUntil(times[0]);
        try {
            if (times[times.length - 1].equals("observe")) {
                client.observe("observe", leader -> { });
            }
            Lease lease = client.acquire(times.length > 2 ? times[2] : name, LockOptions.defaults());
            sleepUntil(times[1]);
            lease.release(Duration.ZERO);
            return "ok";
        } catch (LockdException error) {
            return error instanceof LockLostException ? "lost" : "error";
        }
    }

    private static String ask(String event) throws IOException {
        System.out.println(Time.now() + " " + event);
        return INPUT.readLine();
    }

    private static void sleepUntil(String ms) {
        Threads.suspend(resume -> Threads.after(Long.parseLong(ms) - Time.now(), resume));
    }

    /** Implements an interface with a function of each method's name and arguments. */
    @SuppressWarnings("unchecked")
    private static <T> T implement(Class<?> type, BiFunction<String, Object[], Object> methods) {
        return (T) Proxy.newProxyInstance(VirtualDriver.class.getClassLoader(), new Class<?>[] {type},
                (self, method, arguments) -> methods.apply(method.getName(), arguments));
    }

    @Override
    public <T> HttpResponse<T> send(HttpRequest request, HttpResponse.BodyHandler<T> handler) throws IOException {
        StringBuilder event = new StringBuilder("request " + request.uri().getHost() + request.uri().getPath() + " ");
        HttpRequest.BodyPublisher content = request.bodyPublisher().orElse(HttpRequest.BodyPublishers.noBody());
        content.subscribe(implement(Flow.Subscriber.class, (method, arguments) -> {
            if (method.equals("onSubscribe")) {
                ((Flow.Subscription) arguments[0]).request(Long.MAX_VALUE);
            }
            return method.equals("onNext") ? event.append(UTF_8.decode((ByteBuffer) arguments[0])) : null;
        }));
        String[] steps = ask(event.toString().replace('\n', '\t')).split("\t");
        String[] head = steps[0].split(" ");
        sleepUntil(head[0]);
        if (!Character.isDigit(head[1].charAt(0))) {
            throw new IOException(head[1], head[1].equals("certificate") ? new CertificateException() : null);
        }
        int status = Integer.parseInt(head[1]);
        HttpResponse.BodySubscriber<T> body = handler.apply(implement(HttpResponse.ResponseInfo.class,
                (method, arguments) -> status));
        body.onSubscribe(implement(Flow.Subscription.class, (method, arguments) -> null));
        long delayMs = 0;
        for (int i = 1; i < steps.length; i++) {
            String[] line = steps[i].split(" ", 2);
            delayMs = Long.parseLong(line[0]) - Time.now();
            Threads.after(delayMs, () -> body.onNext(List.of(UTF_8.encode(line[1] + "\n"))));
        }
        Threads.after(delayMs, body::onComplete);
        Threads.suspend(body.getBody()::thenRun);
        Map<String, ?> response = Map.of("statusCode", status, "body", body.getBody().toCompletableFuture().join());
        return implement(HttpResponse.class, (method, arguments) -> response.get(method));
    }

    @Override
    public <T> CompletableFuture<HttpResponse<T>> sendAsync(HttpRequest request, HttpResponse.BodyHandler<T> handler) {
        throw new UnsupportedOperationException();
    }

    @Override
    public <T> CompletableFuture<HttpResponse<T>> sendAsync(HttpRequest request, HttpResponse.BodyHandler<T> handler,
            HttpResponse.PushPromiseHandler<T> pushes) {
        throw new UnsupportedOperationException();
    }

    @Override
    public Redirect followRedirects() {
        return Redirect.NEVER;
    }

    @Override
    public Version version() {
        return Version.HTTP_1_1;
    }

    @Override
    public SSLContext sslContext() {
        return null;
    }

    @Override
    public SSLParameters sslParameters() {
        return null;
    }

    @Override
    public Optional<Authenticator> authenticator() {
        return Optional.empty();
    }

    @Override
    public Optional<CookieHandler> cookieHandler() {
        return Optional.empty();
    }

    @Override
    public Optional<Duration> connectTimeout() {
        return Optional.empty();
    }

    @Override
    public Optional<Executor> executor() {
        return Optional.empty();
    }

    @Override
    public Optional<ProxySelector> proxy() {
        return Optional.empty();
    }
}
