// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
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
	starter     *time.Timer   // starts the renewals and the watch for expiry
	changing    chan struct{} // a semaphore that orders the calls of SetValue
	releaseOnce sync.Once
	releaseErr  error

	mutex   sync.Mutex
	start   time.Duration // of the interval until the next renewal
	end     time.Duration // of the lease, on the clock of now()
	version uint64        // the highest ttl_version seen
	err     error         // why the lock must not be used; set once, when `held` ends
	seen    evidence
}

func newLease(parent, renewal context.Context, w *waiter, grant response) *Lease {
	ttl := time.Duration(grant.TTLMs) * time.Millisecond
	l := &Lease{client: w.client, waiter: w, name: w.name, token: grant.Token, ttl: ttl, margin: w.options.margin(ttl),
		changing: make(chan struct{}, 1)}
	if w.options.OncePer > 0 {
		l.periodEnd = now() + w.options.OncePer
	}
	l.begin(parent, grant.leaseEnd())
	l.renewal, l.stopRenewal = context.WithCancel(renewal)
	l.extend(grant)
	// Most leases are released before they need these goroutines.
	due := l.nextRenewal()
	at := now()
	l.seen.wakeUp = shorter(due, at+time.Second)
	l.starter = time.AfterFunc(l.seen.wakeUp-at, func() {
		go l.keepRenewing(due)
		for l.Valid() {
			sleepUntil(l.held, l.planWakeUp())
		}
	})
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
	at := now()
	l.seen.noteRunning(at)
	if l.err == nil && at >= l.end-l.margin {
		l.endLocked(l.seen.explainExpiry(l.name, l.ttl, l.renewal.Err() != nil))
	}
	return l.err
}

// planWakeUp returns the time of the next check for expiry. A late check reveals a pause of the process.
func (l *Lease) planWakeUp() time.Duration {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.seen.wakeUp = shorter(l.end-l.margin, l.seen.wakeUp.Truncate(time.Second)+time.Second)
	return l.seen.wakeUp
}

func (l *Lease) observe(change func(seen *evidence)) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.seen.noteRunning(now())
	change(&l.seen)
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

func (l *Lease) extend(r response) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.start, l.end = longer(l.start, r.leaseStart()), longer(l.end, r.leaseEnd())
	if r.TTLVersion > l.version {
		l.version = r.TTLVersion
	}
	if r.Recalled {
		l.cancel(ErrRecalled)
	}
}

// nextRenewal rounds the time down, so that the renewals of many leases share batches.
func (l *Lease) nextRenewal() time.Duration {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	at := now()
	pause := longer(l.start+l.ttl/5-at, 0)
	if left := l.end - l.margin - at; left > 0 && l.held.Err() == nil {
		pause = shorter(pause, left/3)
	}
	if rounded := (at + pause).Truncate(l.ttl / 200); rounded > at {
		return rounded
	}
	return at + pause
}

// keepRenewing continues after the lock counts as lost. If the lease has survived, the next holder then does not start
// while this one is still stopping.
func (l *Lease) keepRenewing(due time.Duration) {
	hedgeDelay := hedgeDelayFor(l.ttl)
	for ; sleepUntil(l.renewal, due); due = l.nextRenewal() {
		renewal := l.fields()
		renewal["keep_alive"] = true // safe because this package never shortens a TTL
		// A gateway can refuse the user by mistake, so only the cluster's verdict on the lease ends the attempts.
		err := l.renew(l.renewal, request{fields: renewal, hedgeDelay: hedgeDelay, maxBackoff: hedgeDelay / 4,
			validUntil: l.validUntil(), persistent: true,
			isFinal: func(e *Error) bool { return e.HTTPStatus == http.StatusConflict }})
		if errors.Is(err, ErrLost) {
			return
		}
		if err != nil {
			l.mutex.Lock()
			l.start = now()
			l.mutex.Unlock()
		} else if now() > due+hedgeDelay {
			l.client.admission.noteLateRenewal()
		}
	}
}

// renew sends a renewal or a change, and applies its result.
func (l *Lease) renew(ctx context.Context, r request) error {
	r.path = pathRenew
	r.onFailure = func(err error) { l.observe(func(seen *evidence) { seen.noteFailure(err) }) }
	var pausedBefore time.Duration // a pause before the response still counts afterwards
	l.observe(func(seen *evidence) { pausedBefore = seen.paused })
	result, err := l.client.call(ctx, r)
	switch {
	case err == nil:
		l.extend(result)
		l.observe(func(seen *evidence) { seen.paused, seen.failure = longer(seen.paused-pausedBefore, 0), nil })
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

	r := request{hedgeDelay: maxHedgeDelay, maxBackoff: maxBackoff,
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
	l.starter.Stop()
	l.stopRenewal()
	release := cleanUp{fields: l.fields(), wait: wait, limit: longer(l.ttl, cooldown)}
	if lost != nil {
		release.wait = cleanUpWait
	}
	coversPeriod := cooldown == restOfPeriod && l.periodEnd > 0
	if cooldown > 0 {
		release.fields["rest_ms"] = milliseconds(cooldown)
	} else if coversPeriod {
		release.fields["rest_ms"], release.limit = cooldownUntil(l.periodEnd), longer(l.ttl, l.periodEnd-now())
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
