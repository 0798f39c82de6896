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
	releaseWait = 3 * time.Second
	maxCooldown = 31*24*time.Hour - time.Millisecond
)

var errNotRenewed = because(ErrLost, errors.New("the lease could not be renewed in time"))

// A Lease is a held lock. It is renewed in the background until it is released, also after its context is cancelled.
type Lease struct {
	client      *Client
	waiter      *waiter
	token       uint64
	ttl, margin time.Duration

	ctx         context.Context
	cancel      func(error)
	ended       chan struct{}
	renewal     context.Context // ends with the release
	stopRenewal context.CancelFunc
	changing    chan struct{} // a semaphore that orders the calls of SetValue
	releaseOnce sync.Once
	releaseErr  error

	mutex   sync.Mutex
	end     time.Duration // of the lease, on the clock of now()
	version uint64        // the highest ttl_version seen
	err     error         // why the lock must not be used; set once, when `ended` is closed
}

func newLease(parent context.Context, w *waiter, grant response) *Lease {
	ttl := time.Duration(grant.TTLMs) * time.Millisecond
	l := &Lease{client: w.client, waiter: w, token: grant.Token, ttl: ttl, margin: w.options.margin(ttl),
		end: grant.leaseEnd(), ended: make(chan struct{}), changing: make(chan struct{}, 1)}
	l.ctx, l.cancel = withCancelCause(parent)
	l.renewal, l.stopRenewal = context.WithCancel(context.Background())
	l.extend(grant)
	go l.keepRenewing()
	go func() {
		for l.Valid() {
			sleepUntil(l.renewal, l.validUntil())
		}
	}()
	return l
}

// Name returns the name of the lock.
func (l *Lease) Name() string { return l.waiter.name }

// Token returns the fencing token, which is higher than that of every earlier holder. Pass it to the protected
// resource, which must reject lower tokens: a paused process cannot stop its work in time.
func (l *Lease) Token() uint64 { return l.token }

// Context returns a context that is cancelled when the holder should stop: on recall, on revocation, when less than
// Options.Margin remains of the lease, and on release. Cause returns the reason. WithLock and Lead pass this context to
// their function.
func (l *Lease) Context() context.Context { return l.ctx }

// Ended returns a channel that is closed when the lock is lost, revoked or released. A holder that finishes its work
// after a recall or a cancellation must stop at once when this happens.
func (l *Lease) Ended() <-chan struct{} { return l.ended }

// Valid reports whether the lock may still be used. It reads the clock, so it is correct immediately after a pause, and
// on Linux after a suspend. Once it has returned false, it never returns true.
func (l *Lease) Valid() bool { return l.check() == nil }

// check returns why the lock must not be used, or nil.
func (l *Lease) check() error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if now() >= l.end-l.margin {
		l.endLocked(errNotRenewed)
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
		close(l.ended)
	}
}

func (l *Lease) extend(r response) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.end = longer(l.end, r.leaseEnd())
	if r.TTLVersion > l.version {
		l.version = r.TTLVersion
	}
	if r.Recalled {
		l.cancel(ErrRecalled)
	}
}

// keepRenewing continues after the lock counts as lost. If the lease has survived, the next holder then does not start
// while this one is still stopping.
func (l *Lease) keepRenewing() {
	hedgeDelay := hedgeDelayFor(l.ttl)
	for {
		pause := l.ttl / 5
		if l.Valid() {
			pause = shorter(pause, (l.validUntil()-now())/3)
		}
		if !sleepUntil(l.renewal, now()+pause) {
			return
		}
		renewal := l.fields()
		renewal["keep_alive"] = true // safe because this package never shortens a TTL
		// A gateway can refuse the user by mistake, so only the cluster's verdict on the lease ends the attempts.
		err := l.renew(l.renewal, request{fields: renewal, hedgeDelay: hedgeDelay, maxBackoff: hedgeDelay / 4,
			persistent: true, isFinal: func(e *Error) bool { return e.HTTPStatus == http.StatusConflict }})
		if errors.Is(err, ErrLost) {
			return
		}
	}
}

// renew sends a renewal or a change, and applies its result.
func (l *Lease) renew(ctx context.Context, r request) error {
	r.path = "lease/renew"
	result, err := l.client.call(ctx, r)
	switch {
	case err == nil:
		l.extend(result)
	case errors.Is(err, ErrUnavailable):
	case statusOf(err) == "RECALLED":
		err = ErrRevoked
		l.endWith(err)
	case statusOf(err) == "NOT_HOLDER":
		err = because(ErrLost, err)
		l.endWith(err)
	}
	return err
}

func (l *Lease) fields() fields {
	return fields{"name": l.Name(), "token": strconv.FormatUint(l.token, 10)}
}

// SetValue changes the value of the lock; the token stays the same. It retries until ctx or the lease ends, and the
// change may have taken effect in those cases. To change the value after a recall, pass a context other than the
// lease's.
func (l *Lease) SetValue(ctx context.Context, value string) error {
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-l.ended:
			cancel()
		case <-limited.Done():
		}
	}()
	select {
	case l.changing <- struct{}{}:
		defer func() { <-l.changing }()
	case <-limited.Done():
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
// same result.
func (l *Lease) Release() error { return l.release(0, ErrReleased) }

// ReleaseWithCooldown is like Release, but keeps the lock unavailable for the cooldown, which must be under 31 days.
func (l *Lease) ReleaseWithCooldown(cooldown time.Duration) error {
	// The gateway's check would come too late: the lease would be neither released nor renewed.
	if cooldown < 0 || cooldown > maxCooldown {
		return fmt.Errorf("lockd: the cooldown %v is invalid; use 0 to %v", cooldown, maxCooldown)
	}
	return l.release(cooldown, ErrReleased)
}

func (l *Lease) release(cooldown time.Duration, reason error) error {
	l.releaseOnce.Do(func() {
		defer l.client.track()()
		lost := l.check()
		l.endWith(reason)
		l.stopRenewal()

		body, wait := l.fields(), releaseWait
		if lost != nil {
			wait = cleanUpWait
		}
		if cooldown > 0 {
			body["rest_ms"] = milliseconds(cooldown)
		}
		r, err := l.client.cleanUp(body, l.ttl, wait)
		if l.waiter.mayArrive && err != ErrUnavailable {
			l.waiter.withdraw(0) // a late copy of the acquire would take the lock again
		}
		switch {
		case lost != nil:
			l.releaseErr = lost
		case statusOf(err) != "NOT_HOLDER":
			l.releaseErr = err
		case !r.repeated:
			l.releaseErr = because(ErrLost, err)
		}
	})
	return l.releaseErr
}
