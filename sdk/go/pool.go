// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"crypto/tls"
	"errors"
	"math"
	"math/rand"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	idleTimeout   = 30 * time.Second // lockd-web closes idle connections after 45 s
	handshakesMax = 2                // in each lane
	handshakeTime = time.Second      // a handshake then gives up its place, because it may be at a hung gateway
	// After a change of the TLS files, requests move to new connections over this time. The handshakes of all waiters
	// at once would delay the renewals.
	migrationTime = 20 * time.Second
)

// A pool keeps HTTP/1.1 connections to a gateway. Their number is not limited, so that no request has to wait for the
// end of another.
type pool struct {
	transport    atomic.Pointer[http.Transport]
	previous     atomic.Pointer[http.Transport] // during a migration
	migrationEnd atomic.Int64
	proxied      bool
	answered     atomic.Int64 // when the latest response arrived
	lanes        sync.Map     // by the address of their target
}

// A lane is the part of a pool that leads to one target.
type lane struct {
	handshakes   *window
	isConnecting atomic.Bool  // the latest event is the start of a dial
	answered     atomic.Int64 // when the latest response arrived
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

var errNoPlace = errors.New("the client is already opening other connections")

// useTLS applies to new connections, and begins a migration unless one is in progress.
func (p *pool) useTLS(config *tls.Config) {
	transport := &http.Transport{
		DialContext:         detached((&net.Dialer{}).DialContext),
		TLSClientConfig:     config,
		TLSHandshakeTimeout: attemptTimeout,
		IdleConnTimeout:     idleTimeout,
		MaxIdleConnsPerHost: math.MaxInt,
	}
	if p.proxied {
		transport.Proxy = http.ProxyFromEnvironment
	} else {
		transport.DialTLSContext = detached(p.dialTLS)
	}
	if replaced := p.transport.Load(); p.previous.Load() == nil {
		p.migrationEnd.Store(int64(now() + migrationTime))
		p.previous.Store(replaced)
	} else {
		defer replaced.CloseIdleConnections()
	}
	p.transport.Store(transport)
}

func (p *pool) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	return (&tls.Dialer{Config: p.transport.Load().TLSClientConfig}).DialContext(ctx, network, address)
}

func (p *pool) roundTrip(message *http.Request) (*http.Response, error) {
	previous := p.previous.Load()
	if previous != nil && int64(now())+rand.Int63n(int64(migrationTime)) < p.migrationEnd.Load() {
		return previous.RoundTrip(message)
	}
	return p.transport.Load().RoundTrip(message)
}

// endMigration closes each previous connection as soon as it has no request.
func (p *pool) endMigration() {
	if previous := p.previous.Swap(nil); previous != nil {
		previous.CloseIdleConnections()
	}
}

func (p *pool) closeIdle() {
	p.transport.Load().CloseIdleConnections()
	if previous := p.previous.Load(); previous != nil {
		previous.CloseIdleConnections()
	}
}

// detached paces the dials, and lets a dial that has begun outlast its request. A request often gets another's
// connection first. If its end cancelled the handshake, the pool would never grow, and every request would dial.
func detached(dial dialFunc) dialFunc {
	return func(request context.Context, network, address string) (net.Conn, error) {
		r := request.Value(routeKey{}).(*route)
		places := r.handshakes
		if r.isUrgent {
			places = newWindow(1)
		}
		if !places.tryEnter() {
			if r.isLongPoll {
				return nil, errNoPlace
			}
			r.isQueued.Store(true)
			places.slots <- struct{}{} // meanwhile, the transport gives the request any connection that becomes idle
			r.isQueued.Store(false)
		}
		defer places.leaveAfter(places.stay(handshakeTime))()
		if r.waitedUntil.Load() != int64(never) || isClosed(r.callEnded) {
			return nil, context.Canceled
		}
		r.isConnecting.Store(true)
		defer r.isConnecting.Store(false)
		ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
		defer cancel()
		return dial(ctx, network, address)
	}
}

// closeIfSilent closes the idle connections unless the pool has had a response since the time. A network fault may have
// broken all of them, but those of a gateway that is merely busy must stay, because new ones would add to its load.
// The transport would also close a connection that is still being opened, after its first response.
func (r *route) closeIfSilent(since time.Duration) {
	if time.Duration(r.pool.answered.Load()) < since && !r.isConnecting.Load() {
		r.pool.closeIdle()
	}
}
