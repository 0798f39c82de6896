// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"crypto/tls"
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
	handshakesMax = 16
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
	handshakes   *window
	answered     atomic.Int64 // when the latest response arrived
	connecting   sync.Map     // the addresses of the targets whose latest event is the start of a dial
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// newPool returns a pool that connects through the proxy of the environment, or directly.
func newPool(proxied bool) *pool {
	return &pool{proxied: proxied, handshakes: newWindow(handshakesMax)}
}

// useTLS applies to new connections, and begins a migration unless one is in progress.
func (p *pool) useTLS(config *tls.Config) {
	transport := &http.Transport{
		DialContext:         detached((&net.Dialer{}).DialContext, p.handshakes),
		TLSClientConfig:     config,
		TLSHandshakeTimeout: attemptTimeout,
		IdleConnTimeout:     idleTimeout,
		MaxIdleConnsPerHost: math.MaxInt,
	}
	if p.proxied {
		transport.Proxy = http.ProxyFromEnvironment
	} else {
		transport.DialTLSContext = detached(p.dialTLS, p.handshakes)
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
func detached(dial dialFunc, handshakes *window) dialFunc {
	return func(request context.Context, network, address string) (net.Conn, error) {
		select {
		case handshakes.slots <- struct{}{}:
			defer handshakes.leaveAfter(windowTime)()
		case <-request.Done():
			return nil, request.Err()
		}
		if r, ok := request.Value(routeKey{}).(route); ok {
			r.pool.connecting.Store(r.address, nil)
			defer r.pool.connecting.Delete(r.address)
		}
		ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
		defer cancel()
		return dial(ctx, network, address)
	}
}

func (p *pool) isConnecting(t target) bool {
	_, found := p.connecting.Load(t.address)
	return found
}

// closeIfSilent closes the idle connections unless the pool has had a response since the time. A network fault may have
// broken all of them, but those of a gateway that is merely busy must stay, because new ones would add to its load.
// The transport would also close a connection that is still being opened, after its first response.
func (p *pool) closeIfSilent(t target, since time.Duration) {
	if time.Duration(p.answered.Load()) < since && !p.isConnecting(t) {
		p.closeIdle()
	}
}
