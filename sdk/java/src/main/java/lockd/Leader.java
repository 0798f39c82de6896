// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** The holder of a lock, or the leader of the election with the same name. */
public final class Leader {
    private final long token;
    private final String value;
    private final String owner;
    private final String host;

    /**
     * Creates a leader, for a unit test.
     *
     * @param token the fencing token
     * @param value the published value
     * @param owner the user name
     * @param host the host
     */
    public Leader(long token, String value, String owner, String host) {
        this.token = token;
        this.value = Objects.requireNonNull(value, "value");
        this.owner = Objects.requireNonNull(owner, "owner");
        this.host = Objects.requireNonNull(host, "host");
    }

    Leader(Map<?, ?> json) {
        this(Json.token(json), Json.text(json, "value"), Json.text(json, "owner"), Json.text(json, "host"));
    }

    /** Decodes the response to a read of an election. */
    static Optional<Leader> of(Reply reply) {
        if (!reply.body().containsKey("leader")) {
            throw new IllegalArgumentException("the leader is missing");
        }
        return reply.body().get("leader") instanceof Map<?, ?> json ? Optional.of(new Leader(json)) : Optional.empty();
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
