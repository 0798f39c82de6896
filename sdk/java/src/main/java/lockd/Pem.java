// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.interfaces.RSAKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/** Builds a TLS context from PEM files. */
final class Pem {
    private static final int INTEGER = 0x02;
    private static final int OCTET_STRING = 0x04;
    private static final int SEQUENCE = 0x30;

    private Pem() {
    }

    /** Without {@code trust}, the context trusts the JVM's default CAs. Without an identity, it presents none. */
    static SSLContext context(KeyManager[] identity, TrustManager[] trust) throws IOException {
        try {
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(identity, trust, null);
            return context;
        } catch (GeneralSecurityException error) {
            throw new IOException("cannot set up TLS: " + error.getMessage(), error);
        }
    }

    static TrustManager[] trust(CredentialFile ca) throws IOException {
        try {
            KeyStore store = emptyStore();
            for (Certificate certificate : certificates(ca)) {
                store.setCertificateEntry("ca" + store.size(), certificate);
            }
            TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            factory.init(store);
            return factory.getTrustManagers();
        } catch (GeneralSecurityException error) {
            throw new IOException("cannot set up TLS with " + ca + ": " + error.getMessage(), error);
        }
    }

    static KeyManager[] identity(CredentialFile certificate, CredentialFile key) throws IOException {
        Certificate[] chain = certificates(certificate);
        char[] password = {}; // the store exists only in memory
        try {
            KeyStore store = emptyStore();
            store.setKeyEntry("client", privateKey(key, chain[0].getPublicKey()), password, chain);
            KeyManagerFactory factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
            factory.init(store, password);
            return factory.getKeyManagers();
        } catch (GeneralSecurityException error) {
            throw new IOException("cannot set up TLS with " + certificate + ": " + error.getMessage(), error);
        }
    }

    private static KeyStore emptyStore() throws IOException, GeneralSecurityException {
        KeyStore store = KeyStore.getInstance("JKS"); // PKCS12 would run a slow key derivation for each rotation
        store.load(null, null);
        return store;
    }

    private static Certificate[] certificates(CredentialFile file) throws IOException {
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

    private static PrivateKey privateKey(CredentialFile file, PublicKey certified) throws IOException {
        try {
            List<byte[]> keys = new ArrayList<>(blocks(file, "PRIVATE KEY"));
            blocks(file, "(?:RSA|EC) PRIVATE KEY").forEach(key -> keys.add(toPkcs8(key, certified)));
            if (keys.isEmpty()) {
                throw new IOException(file + " contains no unencrypted PEM key; convert it with 'openssl pkey'");
            }
            PrivateKey key = KeyFactory.getInstance(certified.getAlgorithm())
                    .generatePrivate(new PKCS8EncodedKeySpec(keys.get(0)));
            if (!isPair(key, certified)) {
                throw new GeneralSecurityException("the key belongs to another certificate");
            }
            return key;
        } catch (GeneralSecurityException | IllegalArgumentException error) {
            throw new IOException(file + " is not the " + certified.getAlgorithm() + " key that the certificate needs",
                    error);
        }
    }

    /**
     * Wraps a key in PKCS #1 or SEC 1 format as SEQUENCE { version 0, AlgorithmIdentifier, OCTET STRING }. The
     * identifier, which includes the curve, is the first element of the public key, and is shorter than 128 bytes.
     */
    private static byte[] toPkcs8(byte[] key, PublicKey certified) {
        byte[] info = certified.getEncoded();
        int begin = info[1] >= 0 ? 2 : 2 + (info[1] & 0x7f);
        ByteArrayOutputStream fields = new ByteArrayOutputStream();
        fields.writeBytes(der(INTEGER, new byte[1]));
        fields.write(info, begin, 2 + (info[begin + 1] & 0x7f));
        fields.writeBytes(der(OCTET_STRING, key));
        return der(SEQUENCE, fields.toByteArray());
    }

    private static byte[] der(int tag, byte[] contents) {
        ByteArrayOutputStream element = new ByteArrayOutputStream();
        element.write(tag);
        if (contents.length > 0xff) {
            element.write(0x82);
            element.write(contents.length >> 8);
        } else if (contents.length > 0x7f) {
            element.write(0x81);
        }
        element.write(contents.length);
        element.writeBytes(contents);
        return element.toByteArray();
    }

    /** A key store accepts any key of the right algorithm, which would fail only in the handshake. */
    private static boolean isPair(PrivateKey key, PublicKey certified) throws GeneralSecurityException {
        if (key instanceof RSAKey own && certified instanceof RSAKey other) {
            return own.getModulus().equals(other.getModulus());
        }
        String algorithm = key.getAlgorithm();
        Signature signature = Signature.getInstance(
                Map.of("EC", "SHA256withECDSA", "DSA", "SHA256withDSA").getOrDefault(algorithm, algorithm));
        signature.initSign(key);
        signature.update((byte) 0);
        byte[] signed = signature.sign();
        signature.initVerify(certified);
        signature.update((byte) 0);
        return signature.verify(signed);
    }

    private static List<byte[]> blocks(CredentialFile file, String label) throws IOException {
        String text = file.text();
        String lastLine = text.substring(text.lastIndexOf('\n') + 1);
        if (text.lastIndexOf("-----BEGIN") > text.lastIndexOf("-----END ")
                || !text.isEmpty() && "-----BEGIN".startsWith(lastLine)) {
            throw new IOException(file + " ends within a PEM block; write it again");
        }
        return Pattern.compile("-----BEGIN " + label + "-----([^-]*)-----END ").matcher(text).results()
                .map(block -> Base64.getMimeDecoder().decode(block.group(1))).toList();
    }
}
