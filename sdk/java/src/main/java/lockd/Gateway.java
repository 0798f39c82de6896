// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.URI;
import java.net.UnknownHostException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;

/** One URL of the configuration, with its connections and the addresses of its DNS name. */
final class Gateway {
    private static final boolean MAY_SET_HOST = maySetHost();

    final String url;
    final Target byUrl;
    final Credentials credentials;
    /** A pool has one thread. A probe or a batch must not wait there behind the TLS handshakes of single requests. */
    final Pool forBatches;
    /** An application's wrapper may apply its headers or retries only in send(), so it never gets sendAsync(). */
    final boolean hasJdkClient;
    final Resolver resolver;
    volatile boolean hasAnswered; // the URL has led to lockd-web at least once
    long fallbackMs; // the previous token is not tried before this time; protected by the monitor of the credentials
    volatile boolean closed; // the client is closed, so no probe starts
    volatile boolean spreads; // the client prefers the addresses, in its own order, to the name

    private final long seed = new SplittableRandom().nextLong(); // of that order
    private final URI uri;
    private final ProxySelector ownProxies; // of the HTTP client, or null
    private final Pool forWaiters;
    /** Waiters occupy connections for seconds, so holders have their own, which one acquire may borrow. */
    private final Pool forHolders;

    Gateway(String url, Credentials credentials, Function<HttpClient.Builder, HttpClient> factory) {
        this.url = url;
        this.byUrl = new Target(this, url);
        this.uri = URI.create(url);
        this.credentials = credentials;
        boolean hasName = !uri.getHost().matches("[0-9.]+|\\[.*");
        String name = hasName ? uri.getHost().replaceFirst("\\.$", "") : null;
        SSLContext context = hasName || credentials.hasFiles() ? GatewayTls.of(credentials, name) : credentials.tls;
        forWaiters = new Pool(new HttpClients(context, factory), credentials);
        forHolders = new Pool(new HttpClients(context, factory), credentials);
        forBatches = new Pool(new HttpClients(context, factory), credentials);
        hasJdkClient = forHolders.http().getClass().getModule() == HttpClient.class.getModule();
        ownProxies = forHolders.http().proxy().orElse(null);
        // With another TLS context, a connection to an address would not verify the name.
        boolean verifiesName = forHolders.http().sslContext() == context || uri.getScheme().equals("http");
        resolver = new Resolver(hasName && verifiesName ? this::lookUp : null);
    }

    /** Whether requests may leave the host without TLS. */
    boolean isExposed() {
        return uri.getScheme().equals("http") && !(isLoopback(uri.getHost()) && isDirect(url));
    }

    Pool poolFor(boolean isHolder) {
        return isHolder ? forHolders : forWaiters;
    }

    void setUnused(boolean unused) {
        List.of(forWaiters, forHolders, forBatches).forEach(pool -> pool.setUnused(unused));
    }

    /** After a refusal, connections with an earlier certificate are replaced at once. */
    void noteRefusal() {
        List.of(forWaiters, forHolders, forBatches).forEach(Pool::discardIfOutdated);
        credentials.readSoon();
    }

    /** Starts one attempt, which has no time limit. Cancelling the future aborts it. */
    CompletableFuture<Reply> send(Pool pool, Target target, Request request, Credentials.Token token,
            HttpResponse.BodyHandler<String> handler, Runnable onConnection) {
        CompletableFuture<Reply> reply = new CompletableFuture<>();
        Future<?> work = Threads.WORKERS.submit(() -> {
            long sentMs = Time.now();
            try {
                HttpResponse<String> response = pool.send(target,
                        withHeaders(target, token, request.toHttp(target.url)), handler, onConnection);
                reply.complete(Reply.of(target, request, sentMs, response.statusCode(), response.body()));
            } catch (IOException | InterruptedException | RuntimeException | Error error) {
                reply.complete(Reply.of(target, error));
            }
        });
        reply.exceptionally(cancelled -> {
            work.cancel(true);
            return null;
        });
        return reply;
    }

    HttpRequest withHeaders(Target target, Credentials.Token token, HttpRequest.Builder message) {
        if (token.text() != null) {
            message.header("Authorization", "Bearer " + token.text());
        }
        if (target.isAddress() && MAY_SET_HOST) {
            message.header("Host", uri.getRawAuthority());
        }
        return message.build();
    }

    private List<Target> lookUp(List<Target> known) throws UnknownHostException {
        InetAddress[] found = isDirect(url) ? InetAddress.getAllByName(uri.getHost()) : new InetAddress[0];
        Predicate<InetAddress> isOfFirstFamily = address -> address.getClass() == found[0].getClass();
        spreads = Stream.of(found).distinct().filter(isOfFirstFamily).count() > 1;
        // Unless the client spreads, the name itself leads to the first address, so that comes last.
        return Stream.of(found).sorted(Comparator.comparingLong(address -> isOfFirstFamily.test(address) != spreads
                        ? Long.MAX_VALUE : spreads ? new SplittableRandom(seed + address.hashCode()).nextLong() : 0))
                .map(this::urlOf).filter(this::isDirect).distinct().map(location -> targetAt(location, known)).toList();
    }

    private String urlOf(InetAddress address) {
        String host = address instanceof Inet6Address ? "[" + address.getHostAddress() + "]" : address.getHostAddress();
        return uri.getScheme() + "://" + host + (uri.getPort() < 0 ? "" : ":" + uri.getPort()) + uri.getRawPath();
    }

    /** A known address keeps its target, and thus its batcher. */
    private Target targetAt(String location, List<Target> known) {
        return known.stream().filter(target -> target.url.equals(location)).findAny()
                .orElseGet(() -> new Target(this, location));
    }

    private boolean isDirect(String location) {
        ProxySelector proxies = ownProxies != null ? ownProxies : ProxySelector.getDefault();
        return proxies == null
                || proxies.select(URI.create(location)).stream().noneMatch(proxy -> proxy.type() == Proxy.Type.HTTP);
    }

    /** URI has validated an address in either form, so InetAddress makes no lookup. */
    private static boolean isLoopback(String host) {
        try {
            boolean isAddress = host.matches("127(\\.(0|[1-9]\\d*)){3}|\\[.*");
            return isAddress ? InetAddress.getByName(host).isLoopbackAddress() : host.equalsIgnoreCase("localhost");
        } catch (UnknownHostException unknownZone) {
            return false;
        }
    }

    /** HttpClient refuses the header unless the property jdk.httpclient.allowRestrictedHeaders names it. */
    private static boolean maySetHost() {
        try {
            HttpRequest.newBuilder().header("Host", "localhost");
            return true;
        } catch (IllegalArgumentException restricted) {
            return false;
        }
    }
}
