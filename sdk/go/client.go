// SPDX-License-Identifier: Apache-2.0

// Package lockd provides distributed locks and leader election with fencing tokens. It talks to a lockd cluster through
// one or more lockd-web gateways.
//
// Most programs need only [Client.WithLock] or [Client.Lead]. All methods are safe for concurrent use.
package lockd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"hash/maphash"
	"net/http"
	"os"
	"sort"
	"sync"
	"sync/atomic"
	"time"
)

const (
	defaultGateway = "http://127.0.0.1:7680"
	closeTimeout   = 2 * time.Second
)

// Config describes how a Client reaches the cluster.
type Config struct {
	// Gateways are the base URLs of lockd-web instances or load balancers. Each address of a DNS name counts as a
	// gateway. The default is http://127.0.0.1:7680.
	Gateways []string
	// BearerToken authenticates a user of lockd-web.
	BearerToken string
	// TLS applies to https gateways. Set RootCAs for a private CA, and Certificates for a client certificate.
	TLS *tls.Config
	// OnError receives the failures that the client handles itself, such as an unreachable gateway, and each loss from
	// which a call recovers. Each call has its own goroutine, and a panic is logged. While 1,000 calls are blocked,
	// further failed attempts are omitted. The default writes each such loss, and at most one failed attempt in 10 s, to
	// the standard logger.
	OnError func(error)
	// WrapTransport, if set, receives the client's transport and returns the one to use, for example with tracing. If
	// it returns an unrelated transport, TLS and the TLS files do not apply, and it must not limit its connections.
	WrapTransport func(http.RoundTripper) http.RoundTripper

	// BearerTokenFile takes the place of BearerToken. While the client is in use, it reads this file and the following
	// ones again every second, and after status 401 or a TLS failure. If a file becomes unusable, its previous contents
	// stay in use, and OnError is told once. While a new token is refused, holders and waiters use the previous one.
	BearerTokenFile string
	// CAFile has the CAs to trust, in PEM format. It takes the place of TLS.RootCAs.
	CAFile string
	// CertFile and KeyFile have a client certificate with its chain, and its key, in PEM format. They take the place of
	// TLS.Certificates.
	CertFile, KeyFile string

	// ShuffleGateways puts Gateways in a random order of preference, which spreads many clients over them.
	ShuffleGateways bool
	// AllowPlaintext permits a bearer token with http gateways outside loopback, for example in a service mesh that
	// encrypts the traffic. Without it or LOCKD_ALLOW_PLAINTEXT=1 in the environment, New fails for such a gateway.
	AllowPlaintext bool
}

// A Client sends requests to the gateways and fails over between them. It stays usable after any outage.
type Client struct {
	gateways                     gateways
	reloader                     *reloader
	onError                      func(error)
	nextLog, nextWaitLog         atomic.Int64
	reports                      atomic.Int32 // in progress, except for those of warn
	hasWarnedOfNesting           atomic.Bool
	transport                    http.RoundTripper
	acquires, renewals, releases *window
	admission                    admission
	isLent                       atomic.Bool // an acquire uses the connections of holders
	recentWaits                  recentWaits
	scheduler                    scheduler
	singlyUntil                  atomic.Int64 // no list of renewals is sent until then

	closing        chan struct{}   // closed when Close begins
	background     context.Context // of releases, withdrawals and the renewals for Acquire; ends when Close returns
	stopBackground context.CancelFunc

	mutex   sync.Mutex
	pending map[chan struct{}]bool // operations that Close waits for; each channel is closed when its operation ends

	cancels map[context.Context]func(error) // of untilClosed; protected by the mutex
}

// New returns a client. It fails only for an invalid configuration or file, and does not contact the gateways.
func New(config Config) (*Client, error) {
	c := &Client{
		onError:   config.OnError,
		transport: router{},
		acquires:  newWindow(windowSize),
		renewals:  newWindow(windowSize),
		releases:  newWindow(windowSize),
		admission: admission{always: newWindow(admittedMax), ifBehind: newWindow(admittedMaxIfBehind),
			retries: make(chan struct{}, retriesMax)},
		scheduler: scheduler{leases: map[*Lease]bool{}, wakeUp: never},
		cancels:   map[context.Context]func(error){},
		closing:   make(chan struct{}),
		pending:   map[chan struct{}]bool{},
	}
	if len(config.Gateways) == 0 {
		config.Gateways = []string{defaultGateway}
	}
	var err error
	if c.reloader, err = newReloader(c, config); err != nil {
		return nil, fmt.Errorf("lockd: %w", err)
	}
	protectsToken := c.reloader.current.Load().bearerToken != "" && !config.AllowPlaintext &&
		os.Getenv("LOCKD_ALLOW_PLAINTEXT") != "1"
	seed := maphash.MakeSeed()
	for i, url := range config.Gateways {
		g, err := newGateway(url, c.reloader.current.Load().tls, seed)
		if err != nil {
			return nil, fmt.Errorf("lockd: gateway %d is invalid; %w", i+1, err)
		}
		if protectsToken && g.isExposed {
			return nil, fmt.Errorf("lockd: the bearer token would reach %s in clear text; use https://, or set "+
				"AllowPlaintext or LOCKD_ALLOW_PLAINTEXT=1 if the network encrypts the traffic", g.url)
		}
		g.peers = &c.gateways
		c.gateways.all = append(c.gateways.all, g)
	}
	if all := c.gateways.all; config.ShuffleGateways {
		sort.Slice(all, func(i, j int) bool { return precedes(seed, all[i].url, all[j].url) })
	}
	if config.WrapTransport != nil {
		if c.transport = config.WrapTransport(c.transport); c.transport == nil {
			return nil, errors.New("lockd: WrapTransport has returned nil; return its argument or another transport")
		}
	}
	c.scheduler.timer = time.AfterFunc(never, c.wake)
	c.scheduler.timer.Stop()
	c.background, c.stopBackground = context.WithCancel(context.Background())
	return c, nil
}

// Close cancels all calls and the contexts of all leases with ErrClosed. It waits for up to 2 s until the holders have
// released their locks and the cluster has confirmed releases and withdrawals. It never releases a lock itself.
//
// Afterwards, a function that runs under WithLock or Lead keeps its lock until it returns. A lease from Acquire or
// TryAcquire is no longer renewed, and expires unless it is released. The result is always nil.
func (c *Client) Close() error {
	c.mutex.Lock()
	if !isClosed(c.closing) {
		close(c.closing)
	}
	for _, cancel := range c.cancels {
		cancel(ErrClosed)
	}
	c.mutex.Unlock()

	ctx, cancel := context.WithTimeout(c.background, closeTimeout)
	defer cancel()
	for done := c.anyPending(); done != nil && ctx.Err() == nil; done = c.anyPending() {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	c.stopBackground()
	c.gateways.closeIdleConnections()
	return nil
}

// track makes Close wait until the returned function is called.
func (c *Client) track() (finish func()) {
	done := make(chan struct{})
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.pending[done] = true
	return func() {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		delete(c.pending, done)
		close(done)
	}
}

// isInUse reports whether the client has a call, a lease or an unconfirmed release.
func (c *Client) isInUse() bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return len(c.pending)+len(c.cancels) > 0
}

func (c *Client) anyPending() chan struct{} {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for done := range c.pending {
		return done
	}
	return nil
}

// untilClosed returns a context that Close also cancels.
func (c *Client) untilClosed(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := withCancelCause(parent)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if isClosed(c.closing) {
		cancel(ErrClosed)
	}
	c.cancels[ctx] = cancel
	return ctx, func() {
		cancel(context.Canceled)
		c.mutex.Lock()
		defer c.mutex.Unlock()
		delete(c.cancels, ctx)
	}
}

// interruption returns the result of a call whose context has ended.
func interruption(ctx context.Context) error {
	if Cause(ctx) == ErrClosed {
		return ErrClosed
	}
	return ctx.Err()
}

func isClosed(channel <-chan struct{}) bool {
	select {
	case <-channel:
		return true
	default:
		return false
	}
}
