// SPDX-License-Identifier: Apache-2.0
package lockd;

/**
 * Where an attempt goes.
 *
 * @param gateway the gateway
 * @param url the gateway's own URL, or that URL with one of the addresses of its DNS name
 */
record Target(Gateway gateway, String url) {
    boolean isAddress() {
        return !url.equals(gateway.url);
    }

    @Override
    public String toString() {
        return isAddress() ? gateway.url + " (" + url + ")" : url;
    }
}
