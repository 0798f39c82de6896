// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The contents of a file at one moment.
 *
 * @param path its path
 * @param text without a byte order mark and surrounding white space
 */
record CredentialFile(Path path, String text) {
    private static final int BYTES_MAX = 4 << 20;

    static CredentialFile read(Path path) throws IOException {
        try (InputStream input = Files.newInputStream(path)) {
            byte[] bytes = input.readNBytes(BYTES_MAX + 1);
            if (bytes.length > BYTES_MAX) {
                throw new IOException(path + " is larger than 4 MiB; check the path");
            }
            String text = new String(bytes, StandardCharsets.UTF_8);
            if (text.contains("\0")) {
                throw new IOException(path + " contains a NUL byte; expected UTF-8 text");
            }
            return new CredentialFile(path, text.replace("\ufeff", "").replaceAll("^[ \t\r\n]+|[ \t\r\n]+\\z", ""));
        }
    }

    String bearerToken() throws IOException {
        if (text.isEmpty()) {
            throw new IOException(path + " is empty; check the program that writes it");
        }
        if (!text.matches("[!-~]{1,16384}")) {
            throw new IOException(path + ": expected UTF-8 text with one token of at most 16 KiB, "
                    + "in printable ASCII and without the word Bearer");
        }
        return text;
    }

    @Override
    public String toString() {
        return path.toString();
    }
}
