// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.security.SecureRandom;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLContextSpi;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLServerSocketFactory;
import javax.net.ssl.SSLSessionContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;

/**
 * A TLS context that gives each new connection the current credentials.
 *
 * <p>Its engines verify the gateway's DNS name, also if the URL contains an address. Setting only the server name
 * indication is not enough, because the JDK then accepts a certificate for the address too.
 */
final class GatewayTls extends SSLContextSpi {
    private final Credentials credentials;
    private final String name; // null if the gateway has only an address

    private GatewayTls(Credentials credentials, String name) {
        this.credentials = credentials;
        this.name = name;
    }

    static SSLContext of(Credentials credentials, String name) {
        SSLContext first = credentials.tls;
        return new SSLContext(new GatewayTls(credentials, name), first.getProvider(), first.getProtocol()) { };
    }

    @Override
    protected SSLEngine engineCreateSSLEngine(String host, int port) {
        return credentials.tls.createSSLEngine(name != null ? name : host, port);
    }

    @Override
    protected SSLEngine engineCreateSSLEngine() {
        return credentials.tls.createSSLEngine();
    }

    @Override
    protected void engineInit(KeyManager[] keys, TrustManager[] trust, SecureRandom random) {
        throw new IllegalStateException("the TLS context is already initialized");
    }

    @Override
    protected SSLSocketFactory engineGetSocketFactory() {
        return credentials.tls.getSocketFactory();
    }

    @Override
    protected SSLServerSocketFactory engineGetServerSocketFactory() {
        return credentials.tls.getServerSocketFactory();
    }

    @Override
    protected SSLSessionContext engineGetServerSessionContext() {
        return credentials.tls.getServerSessionContext();
    }

    @Override
    protected SSLSessionContext engineGetClientSessionContext() {
        return credentials.tls.getClientSessionContext();
    }

    @Override
    protected SSLParameters engineGetDefaultSSLParameters() {
        return credentials.tls.getDefaultSSLParameters();
    }

    @Override
    protected SSLParameters engineGetSupportedSSLParameters() {
        return credentials.tls.getSupportedSSLParameters();
    }
}
