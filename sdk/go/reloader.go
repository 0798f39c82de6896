// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	reloadInterval = time.Second
	reloadWait     = 250 * time.Millisecond // of a rejected attempt; below every hedge delay
	fileGrace      = 2 * time.Second        // a file may be unusable for this time while it is being replaced
)

// A reloader keeps a client's credentials equal to their files. One goroutine reads them while the client is in use.
type reloader struct {
	client           *Client
	sources          []*source // none if the credentials are fixed
	current          atomic.Pointer[credentials]
	hasAuthenticated atomic.Bool
	wasRejected      atomic.Bool // since the latest read began
	wake             chan struct{}

	mutex        sync.Mutex
	isRunning    bool
	readingSince time.Duration // or never
	nextRead     chan struct{} // closed at the end of the next read that begins

	accepted, earlier *credentials  // the two newest tokens that a gateway has accepted; another may need the earlier
	refusedNumber     int           // of the newest refused token, or 0 if it has been accepted since
	nextTrial         time.Duration // of that token
}

type sendFunc = func(bearerToken string) (*http.Response, error)

func newReloader(client *Client, config Config) (*reloader, error) {
	if config.TLS = config.TLS.Clone(); config.TLS == nil {
		config.TLS = &tls.Config{}
	}
	if hasControl(config.BearerToken) {
		return nil, errors.New("the bearer token contains a control character; remove any trailing newline")
	}
	sources, err := sourcesOf(config)
	if err != nil {
		return nil, err
	}
	first := &credentials{bearerToken: config.BearerToken, tls: config.TLS}
	for _, s := range sources {
		if err := s.load(first); err != nil {
			return nil, err
		}
	}
	r := &reloader{client: client, sources: sources, wake: make(chan struct{}, 1), readingSince: never,
		nextRead: make(chan struct{})}
	r.current.Store(first)
	return r, nil
}

// A confirmedRejection is a rejection of credentials that the files still held afterwards.
type confirmedRejection struct{ error }

func (e confirmedRejection) Unwrap() error { return e.error }

// isRejection reports whether other credentials could avoid the error.
func isRejection(err error) bool {
	var e *Error
	if errors.As(err, &e) {
		return refusesToken(e)
	}
	return isMisconfiguration(err)
}

// send repeats a rejected request, which has had no effect, if the files hold newer credentials.
func (r *reloader) send(t *route, attempt sendFunc) (*http.Response, error) {
	if len(r.sources) == 0 {
		return attempt(r.current.Load().bearerToken)
	}
	r.start()
	for isRepeated := false; ; isRepeated = true {
		used := r.current.Load()
		reply, err := r.sendWithFallback(t, used, attempt)
		if err == nil || !isRejection(err) {
			return reply, err
		}
		latest := r.current.Load()
		wasRead := (latest == used || latest.migrationEnd != 0) && r.readNow()
		if isStale := r.current.Load() != used; !isStale && wasRead {
			return nil, confirmedRejection{err}
		} else if !isStale || isRepeated {
			return nil, err
		}
	}
}

// mayResolve reports whether the error counts as an outage, because the files can still supply other credentials.
func (r *reloader) mayResolve(err error, isLongRunning bool) bool {
	return len(r.sources) > 0 && isRejection(err) &&
		(!errors.As(err, &confirmedRejection{}) || isLongRunning && r.hasAuthenticated.Load())
}

// readNow reports whether the files have been read in time. It does not wait for a read that is already overdue.
func (r *reloader) readNow() bool {
	r.wasRejected.Store(true)
	r.mutex.Lock()
	done, limit := r.nextRead, reloadWait-longer(now()-r.readingSince, 0)
	r.mutex.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
	return awaitClosed(done, limit)
}

func (r *reloader) start() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if !r.isRunning {
		r.isRunning = true
		go r.run()
	}
}

func (r *reloader) run() {
	for done := r.beginRead(); done != nil; done = r.beginRead() {
		r.read()
		r.mutex.Lock()
		r.readingSince = never
		r.mutex.Unlock()
		close(done)
		awaitClosed(r.wake, reloadInterval)
	}
}

// beginRead returns nil, and expects run to end, if the client is idle.
func (r *reloader) beginRead() (done chan struct{}) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.isRunning = r.client.isInUse(); r.isRunning {
		done, r.nextRead, r.readingSince = r.nextRead, make(chan struct{}), now()
	}
	return done
}

func (r *reloader) read() {
	previous, wasRejected := *r.current.Load(), r.wasRejected.Swap(false)
	next := previous
	for _, s := range r.sources {
		if err := s.load(&next); err == nil {
			s.failingSince, s.isReported = never, false
		} else if s.failingSince = shorter(s.failingSince, now()); !s.isReported && now()-s.failingSince >= fileGrace {
			s.isReported = true
			r.client.warn(fmt.Errorf("lockd: %w; the previous contents stay in use", err))
		}
	}
	// The pools come first, so that no attempt uses older credentials than it has recorded.
	if next.tls != previous.tls {
		for _, g := range r.client.gateways.all {
			g.useTLS(next.tls)
		}
		if next.migrationEnd == 0 {
			next.migrationEnd = now() + migrationTime
		}
	}
	if next.migrationEnd != 0 && (wasRejected || now() >= next.migrationEnd) {
		next.migrationEnd = 0
		for _, g := range r.client.gateways.all {
			g.forWaiters.endMigration()
			g.forHolders.endMigration()
		}
	}
	if next != previous {
		r.current.Store(&next)
	}
}
