// SPDX-License-Identifier: Apache-2.0

/**
 * Distributed locks and leader election through the HTTP gateways of a lockd cluster. Start with
 * {@link lockd.LockdClient#withLock} and {@link lockd.LockdClient#lead}.
 *
 * <p>All classes are thread-safe, except for the builder. No method accepts null unless its description says so. The
 * cluster validates names, values and durations, and a {@link lockd.LockdException} carries its message.
 */
package lockd;
