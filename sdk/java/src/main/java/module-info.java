// SPDX-License-Identifier: Apache-2.0

/** Distributed locks and leader election with fencing tokens. */
module lockd {
    requires transitive java.net.http;

    exports lockd;
}
