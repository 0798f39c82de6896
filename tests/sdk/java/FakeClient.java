// SPDX-License-Identifier: Apache-2.0
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import lockd.FakeLease;
import lockd.Leader;
import lockd.Lease;
import lockd.LockOptions;
import lockd.LockdClient;
import lockd.LockdException;

/** A substitute as an application would write it. It grants every lock. */
final class FakeClient extends LockdClient {
    final List<FakeLease> granted = new CopyOnWriteArrayList<>();
    volatile Runnable onAcquire = () -> { };

    FakeLease last() {
        return granted.get(granted.size() - 1);
    }

    @Override
    public Lease acquire(String name, LockOptions options) throws LockdException {
        if (name.equals("denied")) {
            throw new LockdException("DENIED", "no access", null);
        }
        onAcquire.run();
        granted.add(new FakeLease(name, granted.size() + 1));
        return last();
    }

    @Override
    public Optional<Leader> leader(String name) {
        return Optional.of(new Leader(last().token(), last().value(), "", ""));
    }

    @Override
    public void observe(String name, Consumer<? super Optional<Leader>> listener) {
        listener.accept(leader(name));
    }
}
