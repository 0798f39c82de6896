// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/** Builds a TLS context from PEM files. */
final class Pem {
    private Pem() {
    }

    /** Without a CA, the context trusts the JVM's default CAs. Without a certificate, it presents none. */
    static SSLContext context(Path ca, Path certificate, Path key) throws IOException {
        try {
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(certificate == null ? null : identity(certificate, key), ca == null ? null : trust(ca), null);
            return context;
        } catch (GeneralSecurityException error) {
            throw new IOException("cannot set up TLS: " + error.getMessage(), error);
        }
    }

    private static TrustManager[] trust(Path ca) throws IOException, GeneralSecurityException {
        KeyStore store = emptyStore();
        for (Certificate certificate : certificates(ca)) {
            store.setCertificateEntry("ca" + store.size(), certificate);
        }
        TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(store);
        return factory.getTrustManagers();
    }

    private static KeyManager[] identity(Path certificate, Path key) throws IOException, GeneralSecurityException {
        Certificate[] chain = certificates(certificate);
        char[] password = {}; // the store exists only in memory
        KeyStore store = emptyStore();
        store.setKeyEntry("client", privateKey(key, chain[0].getPublicKey().getAlgorithm()), password, chain);
        KeyManagerFactory factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        factory.init(store, password);
        return factory.getKeyManagers();
    }

    private static KeyStore emptyStore() throws IOException, GeneralSecurityException {
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        return store;
    }

    private static Certificate[] certificates(Path file) throws IOException {
        List<Certificate> certificates = new ArrayList<>();
        try {
            for (byte[] der : blocks(file, "CERTIFICATE")) {
                certificates.add(
                        CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(der)));
            }
        } catch (GeneralSecurityException | IllegalArgumentException error) {
            throw new IOException(file + " contains an invalid certificate: " + error.getMessage(), error);
        }
        if (certificates.isEmpty()) {
            throw new IOException(file + " contains no certificate in PEM format");
        }
        return certificates.toArray(new Certificate[0]);
    }

    private static PrivateKey privateKey(Path file, String algorithm) throws IOException {
        try {
            List<byte[]> keys = blocks(file, "PRIVATE KEY");
            if (keys.isEmpty()) {
                throw new IOException(file + " contains no unencrypted PKCS #8 key; convert it with 'openssl pkey'");
            }
            return KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(keys.get(0)));
        } catch (GeneralSecurityException | IllegalArgumentException error) {
            throw new IOException(file + " is not the " + algorithm + " key that the certificate needs", error);
        }
    }

    private static List<byte[]> blocks(Path file, String label) throws IOException {
        return Pattern.compile("-----BEGIN " + label + "-----([^-]*)-----END ")
                .matcher(Files.readString(file, StandardCharsets.ISO_8859_1)).results()
                .map(block -> Base64.getMimeDecoder().decode(block.group(1))).toList();
    }
}
