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
            boolean isUtf16 = bytes.length > 0 && Byte.toUnsignedInt(bytes[0]) >= 0xfe; // a byte order mark
            String text = new String(bytes, isUtf16 ? StandardCharsets.UTF_16 : StandardCharsets.UTF_8);
            return new CredentialFile(path, text.replace("\ufeff", "").strip());
        }
    }

    String bearerToken() throws IOException {
        if (!text.matches("[!-~]+")) {
            throw new IOException(path + " must contain only the bearer token, in printable ASCII without spaces");
        }
        return text;
    }

    @Override
    public String toString() {
        return path.toString();
    }
}
