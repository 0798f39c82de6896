// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.Map;
import java.util.Objects;

/** The holder of a lock, or the leader of the election with the same name. */
public final class Leader {
    private final long token;
    private final String value;
    private final String owner;
    private final String host;

    Leader(Map<?, ?> json) {
        token = Json.token(json);
        value = Json.text(json, "value");
        owner = Json.text(json, "owner");
        host = Json.text(json, "host");
    }

    /**
     * Returns the leader's fencing token.
     *
     * @return an unsigned number, like {@link Lease#token}
     */
    public long token() {
        return token;
    }

    /**
     * Returns the value that the leader has published.
     *
     * @return the value, or an empty string
     */
    public String value() {
        return value;
    }

    /**
     * Returns the leader's user name.
     *
     * @return the name, or an empty string
     */
    public String owner() {
        return owner;
    }

    /**
     * Returns the leader's host.
     *
     * @return a name or an address, or an empty string
     */
    public String host() {
        return host;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Leader leader && token == leader.token && value.equals(leader.value);
    }

    @Override
    public int hashCode() {
        return Objects.hash(token, value);
    }

    @Override
    public String toString() {
        return "Leader[token=" + Long.toUnsignedString(token) + ", value=" + value + "]";
    }
}
