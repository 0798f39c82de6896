// SPDX-License-Identifier: Apache-2.0
package lockd;

import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.spi.AbstractSelectableChannel;
import java.nio.channels.spi.AbstractSelector;
import java.util.Set;

/**
 * Runs an action, on the interrupting thread, whenever another thread interrupts the thread that has installed it.
 *
 * <p>The interrupt flag is not enough for this: it does not identify the sender, and any blocking call may clear it.
 * The only notification that Java offers is the call of a selector's wakeup() between begin() and end(), so this class
 * is a selector without channels. A thread has one such hook, and blocking I/O on a channel removes it.
 */
final class InterruptHook extends AbstractSelector {
    private final Thread thread = Thread.currentThread();
    private final Runnable action;

    InterruptHook(Runnable action) {
        super(null);
        this.action = action;
    }

    void install() {
        begin();
    }

    void remove() {
        end();
    }

    @Override
    public Selector wakeup() {
        if (Thread.currentThread() != thread) { // begin() also calls this if the flag is set
            action.run();
        }
        return this;
    }

    @Override
    protected SelectionKey register(AbstractSelectableChannel channel, int operations, Object attachment) {
        throw new UnsupportedOperationException();
    }

    @Override
    public Set<SelectionKey> keys() {
        return Set.of();
    }

    @Override
    public Set<SelectionKey> selectedKeys() {
        return Set.of();
    }

    @Override
    public int selectNow() {
        return 0;
    }

    @Override
    public int select(long timeout) {
        return 0;
    }

    @Override
    public int select() {
        return 0;
    }

    @Override
    protected void implCloseSelector() {
        // There is nothing to close.
    }
}
