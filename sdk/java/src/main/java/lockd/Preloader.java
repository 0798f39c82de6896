// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.io.File;
import java.net.URISyntaxException;
import java.net.URL;

/**
 * Loads the package's classes in advance if they are files in a directory. Loading one needs a descriptor, and the JVM
 * never tries again to resolve a reference that has failed (JVMS 5.4.3). A jar stays open, so it needs none.
 */
final class Preloader {
    private static final String SUFFIX = ".class";

    private Preloader() {
    }

    static void loadClasses() {
        for (String file : listPackage()) {
            try {
                Class.forName(Preloader.class.getPackageName() + "." + file.replace(SUFFIX, ""), false,
                        Preloader.class.getClassLoader());
            } catch (ClassNotFoundException | LinkageError ignored) {
                // The file may be left from an earlier build. A class that is needed is loaded at its first use.
            }
        }
    }

    private static String[] listPackage() {
        try {
            URL own = Preloader.class.getResource("Preloader" + SUFFIX);
            String[] files = own == null || !own.getProtocol().equals("file") ? null
                    : new File(own.toURI()).getParentFile().list((directory, name) -> name.endsWith(SUFFIX));
            return files == null ? new String[0] : files;
        } catch (URISyntaxException | IllegalArgumentException | SecurityException unlisted) {
            return new String[0];
        }
    }
}
