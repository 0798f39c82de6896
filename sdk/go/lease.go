// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"
)

const (
	releaseWait  = 3 * time.Second
	maxCooldown  = 31*24*time.Hour - time.Millisecond
	restOfPeriod = time.Duration(-1) // the cooldown that Options.OncePer asks for, if any
)

// A Lease is a held lock. It is renewed in the background until it is released, also after its context is cancelled.
// With Options.MoreNames it stands for all the locks: it is recalled or lost when any of them is.
type Lease struct {
	client      *Client  // nil for a fake lease
	waiter      *waiter  // nil for a group
	parts       []*Lease // of a group
	name        string
	token       uint64
	ttl, margin time.Duration
	periodEnd   time.Duration // for Options.OncePer, or 0

	beginOnce   sync.Once
	ctx         context.Context
	cancel      func(error)
	held        context.Context // ends when the lock must not be used
	endHold     context.CancelFunc
	renewal     context.Context // ends with the release
	stopRenewal context.CancelFunc
	changing    chan struct{} // a semaphore that orders the calls of SetValue
	releaseOnce sync.Once
	releaseErr  error

	due, expiry time.Duration // or never; the scheduler's mutex protects them
	lateFrom    time.Duration // for the renewal in progress

	mutex        sync.Mutex
	start        time.Duration // of the interval until the next renewal
	end          time.Duration // of the lease, on the clock of now()
	version      uint64        // the highest ttl_version seen
	err          error         // why the lock must not be used; set once, when `held` ends
	failure      error         // the most specific since the last renewal
	pausedBefore time.Duration // the scheduler's total at that renewal
}

func newLease(parent, renewal context.Context, w *waiter, grant response) *Lease {
	ttl := time.Duration(grant.TTLMs) * time.Millisecond
	l := &Lease{client: w.client, waiter: w, name: w.name, token: grant.Token, ttl: ttl, margin: w.options.margin(ttl),
		changing: make(chan struct{}, 1), due: never}
	if w.options.OncePer > 0 {
		l.periodEnd = now() + w.options.OncePer
	}
	l.begin(parent, grant.leaseEnd())
	l.renewal, l.stopRenewal = context.WithCancel(renewal)
	l.extend(grant, l.client.scheduler.pausedSoFar())
	l.plan(0)
	return l
}

func (l *Lease) begin(parent context.Context, end time.Duration) {
	l.beginOnce.Do(func() {
		l.end = end
		l.ctx, l.cancel = withCancelCause(parent)
		l.held, l.endHold = context.WithCancel(context.Background())
	})
}

// Name returns the name of the lock. With Options.MoreNames, it is the name that the call was given as an argument.
func (l *Lease) Name() string { return l.name }

// Token returns the fencing token, which is higher than that of every earlier holder. Pass it to the protected
// resource, which must reject lower tokens: a paused process cannot stop its work in time. Shared holders have a common
// token, and fencing does not work for semaphores.
func (l *Lease) Token() uint64 { return l.token }

// Tokens returns the fencing token of each lock by its name, including those of Options.MoreNames.
func (l *Lease) Tokens() map[string]uint64 {
	tokens := map[string]uint64{l.name: l.token}
	for _, part := range l.parts {
		tokens[part.name] = part.token
	}
	return tokens
}

// Context returns a context that is cancelled when the holder should stop: on recall, on revocation, when less than
// Options.Margin remains of the lease, on Client.Close and on release. Cause returns the reason. WithLock and Lead pass
// this context to their function.
func (l *Lease) Context() context.Context { return l.begun().ctx }

// Ended returns a channel that is closed when the lock is lost, revoked or released. A holder that finishes its work
// after a recall or a cancellation must stop at once when this happens.
func (l *Lease) Ended() <-chan struct{} { return l.begun().held.Done() }

// Valid reports whether the lock may still be used. It reads the clock, so it is correct immediately after a pause or
// a suspend. Once it has returned false, it never returns true.
func (l *Lease) Valid() bool { return l.check() == nil }

// check returns why the lock must not be used, or nil.
func (l *Lease) check() error {
	for _, part := range l.parts {
		if err := part.check(); err != nil {
			l.endWith(err)
		}
	}
	l.begun().mutex.Lock()
	defer l.mutex.Unlock()
	if l.err == nil && now() >= l.end-l.margin {
		l.endLocked(l.explainExpiry())
	}
	return l.err
}

func (l *Lease) validUntil() time.Duration {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.end - l.margin
}

func (l *Lease) endWith(reason error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.endLocked(reason)
}

func (l *Lease) endLocked(reason error) {
	if l.err == nil {
		l.err = reason
		l.cancel(reason)
		l.endHold()
	}
}

// extend takes the scheduler's total of pauses from before the request, because a later pause still counts.
func (l *Lease) extend(r response, paused time.Duration) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.failure, l.pausedBefore = nil, longer(l.pausedBefore, paused)
	l.start, l.end = longer(l.start, r.leaseStart()), longer(l.end, r.leaseEnd())
	l.client.scheduler.set(l, &l.expiry, l.end-l.margin)
	if r.TTLVersion > l.version {
		l.version = r.TTLVersion
	}
	if r.Recalled {
		l.cancel(ErrRecalled)
	}
}

// plan schedules the next renewal. The interval starts no earlier than `start`. Its end is rounded down, so that
// renewals share wake-ups and batches.
func (l *Lease) plan(start time.Duration) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	at := now()
	due := longer(l.start, start) + l.ttl/5
	if left := l.end - l.margin - at; left > 0 && l.held.Err() == nil {
		due = shorter(due, at+left/3)
	}
	if rounded := due.Truncate(l.ttl / 200); rounded > at {
		due = rounded
	}
	l.client.scheduler.set(l, &l.due, longer(due, at))
}

// renew sends a single renewal or a change, and applies its result.
func (l *Lease) renew(ctx context.Context, r request) error {
	paused := l.client.scheduler.pausedSoFar()
	result, err := l.client.call(ctx, r)
	switch {
	case err == nil:
		l.extend(result, paused)
	case errors.Is(err, ErrUnavailable):
	case statusOf(err) == "RECALLED":
		err = ErrRevoked
		l.endWith(err)
	case statusOf(err) == "NOT_HOLDER":
		l.Valid() // a lease that has run out has not ended early
		err = endedEarly(err)
		l.endWith(err)
	}
	return err
}

func (l *Lease) fields() fields {
	identity := fields{"name": l.Name(), "token": strconv.FormatUint(l.token, 10)}
	if l.waiter.options.Shared {
		identity["request_id"] = l.waiter.id // the other holders have the same token
	}
	return identity
}

// SetValue changes the value of an exclusive lock; the token stays the same. It retries until ctx or the lease ends,
// and the change may have taken effect in those cases. To change the value after a recall, pass a context other than
// the lease's. With Options.MoreNames, it changes one lock after another.
func (l *Lease) SetValue(ctx context.Context, value string) error {
	if l.client == nil {
		return l.check()
	}
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-l.held.Done():
			cancel()
		case <-limited.Done():
		}
	}()
	select {
	case l.changing <- struct{}{}:
		defer func() { <-l.changing }()
	case <-limited.Done():
	}
	if l.parts != nil {
		return l.setValues(limited, value)
	}

	r := request{path: pathRenew, leases: []*Lease{l}, hedgeDelay: maxHedgeDelay, maxBackoff: maxBackoff,
		isFinal: func(e *Error) bool { return isClientError(e) || e.Status == "TOO_OLD" }}
	for l.Valid() && ctx.Err() == nil {
		r.fields = l.fields()
		l.mutex.Lock()
		r.fields["value"], r.fields["ttl_version"] = value, l.version
		l.mutex.Unlock()
		err := l.renew(limited, r)
		if statusOf(err) == "MISMATCH" {
			// A renewal has overtaken the change. Another one reports the current version.
			r.fields = l.fields()
			if err = l.renew(limited, r); err == nil {
				continue
			}
		}
		if !errors.Is(err, ErrUnavailable) {
			return err
		}
	}
	if err := l.check(); err != nil {
		return err
	}
	return ctx.Err()
}

// Release ends the lease. It returns an error that matches ErrLost if the lock was lost before. If the cluster does not
// confirm the release within 3 s, it returns ErrUnavailable and continues in the background. Further calls return the
// same result. With Options.OncePer, the rest of the period becomes the cooldown.
func (l *Lease) Release() error { return l.release(restOfPeriod, releaseWait) }

// ReleaseWithCooldown is like Release, but keeps the lock unavailable for the cooldown, which must be under 31 days.
// An unconfirmed release is repeated until the cluster answers, the cooldown is over or the client is closed. The
// cooldown takes the place of that of Options.OncePer, so 0 lets another host run the job at once.
func (l *Lease) ReleaseWithCooldown(cooldown time.Duration) error {
	// The gateway's check would come too late: the lease would be neither released nor renewed.
	if cooldown < 0 || cooldown > maxCooldown {
		return fmt.Errorf("lockd: the cooldown %v is invalid; use 0 to %v", cooldown, maxCooldown)
	}
	return l.release(cooldown, releaseWait)
}

// release waits for the confirmation for at most `wait`.
func (l *Lease) release(cooldown, wait time.Duration) error {
	l.releaseOnce.Do(func() {
		if l.client != nil {
			defer l.client.track()()
		}
		l.releaseErr = l.check()
		if l.endWith(ErrReleased); l.parts != nil {
			l.releaseErr = l.releaseParts(cooldown, wait, l.releaseErr)
		} else if l.client != nil {
			l.releaseErr = l.sendRelease(cooldown, wait, l.releaseErr)
		}
	})
	return l.releaseErr
}

func (l *Lease) sendRelease(cooldown, wait time.Duration, lost error) error {
	l.stopRenewal()
	l.client.scheduler.set(l, &l.due, never)
	release := cleanUp{fields: l.fields(), wait: wait, limit: longer(l.ttl, cooldown)}
	if lost != nil {
		release.wait = cleanUpWait
	}
	coversPeriod := cooldown == restOfPeriod && l.periodEnd > 0
	if cooldown > 0 {
		release.fields["cooldown_ms"] = milliseconds(cooldown)
	} else if coversPeriod {
		release.fields["cooldown_ms"], release.limit = cooldownUntil(l.periodEnd), longer(l.ttl, l.periodEnd-now())
	}
	release.then = func(err error) {
		// A late copy of the acquire would take the lock again. An earlier withdrawal would skip the cooldown.
		if l.waiter.mayArrive && !errors.Is(err, ErrUnavailable) {
			l.waiter.withdraw(0)
		}
	}
	r, err := l.client.cleanUp(release)
	switch {
	case lost != nil:
		return lost
	case coversPeriod && errors.Is(err, ErrUnavailable):
		l.client.warn(about(l.name, fmt.Errorf("lockd: the cooldown of %q is not confirmed yet, so another host may run "+
			"the job again; keep the client open: %w", l.name, err)))
		return err
	case statusOf(err) != "NOT_HOLDER":
		return err
	case r.repeated:
		return nil // an earlier copy may have released the lock
	}
	return endedEarly(err)
}

// A cooldownUntil is encoded as the time that remains at each attempt, so an outage does not extend the period. After
// the period it is 1 ms. That still dismisses the waiters of `lockctl lock --once-per`, which would repeat the job.
type cooldownUntil time.Duration

func (end cooldownUntil) MarshalJSON() ([]byte, error) {
	return strconv.AppendInt(nil, milliseconds(longer(time.Duration(end)-now(), time.Millisecond)), 10), nil
}
