// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"time"
)

const (
	attemptTimeout    = 10 * time.Second
	maxHedgeDelay     = time.Second
	cleanUpHedgeDelay = 300 * time.Millisecond
	minBackoff        = 50 * time.Millisecond
	maxBackoff        = time.Second
	busyFactor        = 3
	never             = time.Duration(math.MaxInt64)
)

// call repeats a request through the gateways until it has an answer. If ctx ends first, it returns ErrUnavailable.
//
// A slow attempt is not cancelled when the next one starts. The delay between them can therefore be short enough for a
// frozen gateway without making a slow cluster unusable.
func (c *Client) call(ctx context.Context, r request) (response, error) {
	if err := r.validate(); err != nil {
		return response{}, err
	}
	ofAttempts := ctx
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if r.isShortPoll() {
		ofAttempts = c.background
	} else if !r.outlastsCall() {
		ofAttempts = ctx
	}
	// A lock is granted on a connection that can renew it, and a renewal waits behind one short poll at most.
	poolPath := r.path
	if r.path == pathAcquire && (r.isShortPoll() || c.scheduler.isEmpty()) && !c.isLent.Swap(true) {
		poolPath = pathRenew
		defer c.isLent.Store(false)
	}

	results := make(chan *attempt, 1)
	failures := failures{client: c, request: r}
	var latest *attempt
	latestAt := map[target]*attempt{}
	attempts, latestFailed, atLimit := 0, false, false
	undelivered := 0 // attempts that cannot have taken effect
	var window *window
	var slots chan<- struct{}   // not nil while an attempt waits for the window
	var retries chan<- struct{} // not nil while it waits for admission.retries
	var timer *time.Timer       // runs otherwise
	var expired <-chan time.Time
	stopTimer := func() {
		if timer != nil {
			timer.Stop()
		}
	}
	defer stopTimer()
	restartTimer := func(delay time.Duration) {
		stopTimer()
		timer = time.NewTimer(delay)
		expired, slots = timer.C, nil
	}
	// start sends the next attempt, unless it needs a slot of the window first.
	start := func(hasSlot bool) {
		var t target
		if latest == nil {
			t = c.gateways.first()
		} else {
			t = c.gateways.after(latest.target)
		}
		// A second copy would wait behind the first.
		if a := latestAt[t]; a != nil && !hasSlot && a.awaitsPlace() && (a.urgentStay > 0 || !r.endsWithin(2)) {
			attempts, undelivered, latest, latestFailed = attempts+1, undelivered+1, a, true
			restartTimer(r.hedgeDelayAfter(attempts))
			return
		}
		a := &attempt{client: c, ctx: ofAttempts, request: r, route: t.route(poolPath), sent: now(), results: results}
		a.callEnded, a.isLongPoll = ctx.Done(), r.wait > shortPoll && !r.lacksPermit
		targets := len(c.gateways.targets())
		if r.endsWithin(2) {
			a.urgentStay = r.hedgeDelay / 4 * time.Duration(targets)
		}
		isGathered := r.lacksPermit && r.wait > shortPoll && c.batcherFor(a.target).gather(a)
		if r.lacksPermit && !isGathered {
			r.wait = shorter(r.wait, shortPoll)
			a.request = r
		}
		if r.canBeBatched() {
			a.batcher = c.batcherFor(a.target)
		}
		if !hasSlot {
			window = c.windowFor(r)
		}
		// A load balancer can repeat a single request on another gateway, but not a line of a batch.
		prefersSingle := latest != nil && latest.wasAcknowledged() && attempts >= targets
		switch {
		case isGathered:
		case !hasSlot && attempts >= targets && a.awaitsConnection(): // it is not sent, and becomes overdue
		case prefersSingle && (hasSlot || window.tryEnter()):
			a.startSingle(window)
		case a.batcher != nil && a.batcher.add(a):
			if hasSlot {
				<-window.slots
			}
		case hasSlot || window.tryEnter():
			a.startSingle(window)
		default:
			slots = window.slots
			return
		}
		attempts++
		latest, latestAt[t], latestFailed = a, a, false
		if r.isNew && r.isShortPoll() && targets > 1 && attempts == targets {
			restartTimer(r.wait + busyFactor*r.hedgeDelay) // if no gateway answers, they are more likely busy than hung
		} else {
			restartTimer(r.wait + r.hedgeDelayAfter(attempts))
		}
		r.wait = shorter(r.wait, shortPoll) // a retry may need a new connection, so it must enter the window
	}
	if ctx.Err() == nil {
		start(false)
	}
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case slots <- struct{}{}:
			start(true)
		case retries <- struct{}{}:
			retries, atLimit = nil, false
			go c.admission.leaveRetries(ctx)
			start(false)
		case <-expired:
			if !latestFailed {
				delay := r.hedgeDelayAfter(attempts)
				left := latest.progress() + delay - now()
				if latest.isBacklogged() {
					left += r.hedgeDelay - delay
				}
				if left > 0 {
					restartTimer(shorter(left, delay))
					break
				}
				latestFailed = true
				failures.add(latest.target, errNoResponse)
				if latest.line != nil {
					latest.target.route(pathBatch).overdue.Store(int64(latest.sent))
				} else {
					latest.overdue.Store(int64(latest.sent))
				}
			}
			if attempts%len(c.gateways.targets()) == 0 && !r.persistent {
				r.hedgeDelay = shorter(2*r.hedgeDelay, maxHedgeDelay)
				if atLimit {
					retries = c.admission.retries
					break
				}
			}
			start(false)
		case a := <-results:
			if r.onRefusal != nil && errors.As(a.err, new(*Error)) {
				r.onRefusal(now() - a.response.sent)
			}
			a.response.repeated = attempts-undelivered > 1
			if errors.Is(a.err, errNoPlace) {
				return a.response, errNoPlace
			}
			if a.err == nil || r.ends(a.err) {
				c.gateways.prefer(a.target, a.sent)
				if e := (*Error)(nil); !errors.As(a.err, &e) || e.HTTPStatus == http.StatusConflict {
					c.reloader.accept(a.route)
				}
				if a.err == nil {
					return a.response, nil
				}
				return a.response, r.describe(a.target, a.err)
			}
			if ctx.Err() != nil {
				break
			}
			if failures.add(a.target, a.err); failures.arePermanent() || len(r.leases) > 1 && refusesLists(a.err) {
				return a.response, failures.cause()
			}
			if r.path == pathRelease && isUnrouted(a.err) {
				undelivered++
			}
			atLimit = atLimit || r.isNew && !r.get && isAtLimit(a.err)
			if a == latest && !latestFailed {
				latestFailed = true
				pause := failures.backoff()
				if pause > 0 && isThrottled(a.err) {
					pause += r.hedgeDelayAfter(attempts)
				}
				restartTimer(pause)
			}
		}
	}
	return response{repeated: attempts > 0}, resultAbout(r.name(), because(ErrUnavailable, failures.cause()))
}

// awaitsConnection reports whether the attempt would repeat a renewal at a target to which the client is still
// connecting. Another handshake would delay a busy gateway further. It can help only if a load balancer has chosen a
// hung gateway, so it is left for the end of the lease.
func (a *attempt) awaitsConnection() bool {
	return a.request.persistent && a.isConnecting.Load() && a.urgentStay == 0
}

// hedgeDelayAfter is short for a renewal whose lease is about to end. A load balancer can send every second attempt to
// a hung gateway, so a few attempts are not enough.
func (r request) hedgeDelayAfter(attempts int) time.Duration {
	if attempts > 2 && (len(r.leases) <= longList && r.endsWithin(6) || r.endsWithin(2)) {
		return r.hedgeDelay / 5 // below the longest pause between batches, so that the copy is in the next one
	}
	return r.hedgeDelay
}

func (r request) name() string {
	if r.leases != nil {
		return r.leases[0].name
	}
	return r.fields["name"].(string)
}

func (r request) describe(t target, err error) *LockError {
	return about(r.name(), fmt.Errorf("lockd: %s of %q through %s: %w", r.path, r.name(), t, peerError{err}))
}

// failures records the consecutive failed attempts of one request.
type failures struct {
	client        *Client
	request       request
	count         int
	latest        []failure // of each target, oldest first
	misconfigured map[*gateway]bool
	credentials   *credentials // to which `misconfigured` applies
}

type failure struct {
	target target
	err    error
}

// cause returns the most specific of the latest failures, or nil.
func (f *failures) cause() (best error) {
	for _, each := range f.latest {
		if rankOf(each.err) >= rankOf(best) {
			best = each.err
		}
	}
	return best
}

// add reports the failure, and directs other requests away from the target.
func (f *failures) add(t target, err error) {
	t.gateway.resolver.noteFailure(f.request.fields["token"] != nil || f.request.persistent)
	// An overdue acquire may only be waiting for a handshake, and must not lead the renewals away from their connection.
	if err != errNoResponse || f.request.path != pathAcquire {
		f.client.gateways.avoid(t, err)
	}
	if current := f.client.reloader.current.Load(); f.credentials != current {
		f.credentials, f.misconfigured = current, map[*gateway]bool{}
	}
	f.count++
	described := f.request.describe(t, err)
	described.Unavailable = !isMisconfiguration(err) || isUnrouted(err) && t.gateway.hasAnswered.Load() ||
		f.client.reloader.mayResolve(err, f.request.isLongRunning)
	var kept []failure
	latest := failure{t, described}
	for _, old := range f.latest {
		if old.target != t {
			kept = append(kept, old)
		} else if rankOf(old.err) == rankOutage && err == errNoResponse {
			latest = old // that answer takes longer than the hedge delay
		}
	}
	f.latest = append(kept, latest)
	f.client.report(described)
	cause := f.cause()
	for _, l := range f.request.leases {
		l.mutex.Lock()
		l.failure = cause
		l.mutex.Unlock()
	}
	// A name such as localhost can have an address at which nothing ever listens, so the URL decides while it is in use.
	if decides := t.address == "" || t.gateway.resolver.leading() != ""; decides && described.Unavailable {
		delete(f.misconfigured, t.gateway)
	} else if decides {
		f.misconfigured[t.gateway] = true
	}
}

// arePermanent reports whether every target has failed, and every URL because of its configuration.
func (f *failures) arePermanent() bool {
	gateways := &f.client.gateways
	return !f.request.persistent && len(f.misconfigured) == len(gateways.all) && f.count >= len(gateways.targets()) &&
		!isOutage(f.cause())
}

// backoff returns the pause before the next attempt. There is one only after each round through the gateways.
func (f *failures) backoff() time.Duration {
	gateways := len(f.client.gateways.targets())
	if f.count%gateways != 0 {
		return 0
	}
	pause := minBackoff
	for round := 1; round < f.count/gateways && pause < f.request.maxBackoff; round++ {
		pause *= 2
	}
	pause = shorter(pause, f.request.maxBackoff)
	return pause/2 + randomBelow(pause/2+1)
}

// A cleanUp is a release or a withdrawal.
type cleanUp struct {
	fields fields
	wait   time.Duration // how long the caller waits for the result
	// The attempts continue in the background for this time or a minute, because the cluster restarts the TTL of all
	// leases after an outage.
	limit time.Duration
	then  func(error) // if set, receives the final result before Close stops waiting for it
}

func (c *Client) cleanUp(u cleanUp) (response, error) {
	parent, limit := c.background, longer(u.limit, time.Minute)
	if isClosed(c.closing) {
		parent, limit = context.Background(), longer(u.wait, closeTimeout)
	}
	var result response
	var err error
	done, finish := make(chan struct{}), c.track()
	go func() {
		defer finish()
		defer close(done)
		ctx, cancel := context.WithTimeout(parent, limit)
		defer cancel()
		result, err = c.call(ctx, request{path: pathRelease, fields: u.fields,
			hedgeDelay: cleanUpHedgeDelay, maxBackoff: maxBackoff})
		if u.then != nil {
			u.then(err)
		}
		if c.background.Err() != nil {
			c.gateways.closeIdleConnections()
		}
	}()
	if !awaitClosed(done, u.wait) {
		return response{}, ErrUnavailable
	}
	return result, err
}
