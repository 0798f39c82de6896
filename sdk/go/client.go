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
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	defaultGateway = "http://127.0.0.1:7680"
	idleTimeout    = 30 * time.Second // lockd-web closes idle connections after 45 s
	closeTimeout   = 2 * time.Second
)

// Config describes how a Client reaches the cluster.
type Config struct {
	// Gateways are the base URLs of lockd-web instances or load balancers. The default is http://127.0.0.1:7680.
	Gateways []string
	// BearerToken authenticates a user of lockd-web.
	BearerToken string
	// TLS applies to https gateways. Set RootCAs for a private CA, and Certificates for a client certificate.
	TLS *tls.Config
	// OnError, if set, receives the failures that the client handles itself, such as an unreachable gateway. It is
	// called from any goroutine and must not block.
	OnError func(error)
}

// A Client sends requests to the gateways and fails over between them. It stays usable after any outage.
type Client struct {
	gateways    []string
	bearerToken string
	onError     func(error)
	transport   *http.Transport
	preferred   atomic.Int32 // index of the gateway that gets the next request

	closing        chan struct{}   // closed when Close begins
	background     context.Context // of releases and withdrawals; ends when Close returns
	stopBackground context.CancelFunc

	mutex   sync.Mutex
	pending map[chan struct{}]bool // operations that Close waits for; each channel is closed when its operation ends
}

// New returns a client. It fails only for an invalid configuration, and does not contact the gateways.
func New(config Config) (*Client, error) {
	c := &Client{
		bearerToken: config.BearerToken,
		onError:     config.OnError,
		closing:     make(chan struct{}),
		pending:     map[chan struct{}]bool{},
		// HTTP/1.1 without a connection limit: a renewal never shares a connection with a waiting acquire.
		transport: &http.Transport{
			Proxy:               http.ProxyFromEnvironment,
			DialContext:         (&net.Dialer{Timeout: attemptTimeout}).DialContext,
			TLSClientConfig:     config.TLS.Clone(),
			TLSHandshakeTimeout: attemptTimeout,
			IdleConnTimeout:     idleTimeout,
			MaxIdleConnsPerHost: 64,
		},
	}
	if c.transport.TLSClientConfig != nil {
		c.transport.TLSClientConfig.NextProtos = nil
	}
	for i, gateway := range config.Gateways {
		// The message omits the URL, which may contain a password.
		u, err := url.Parse(strings.TrimSpace(gateway))
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil ||
			strings.ContainsAny(gateway, "?#") {
			return nil, fmt.Errorf("lockd: gateway %d is invalid; use the form http[s]://HOST[:PORT][/PATH]", i+1)
		}
		c.gateways = append(c.gateways, strings.TrimRight(u.String(), "/"))
	}
	if len(c.gateways) == 0 {
		c.gateways = []string{defaultGateway}
	}
	if strings.IndexFunc(c.bearerToken, func(r rune) bool { return r < ' ' || r == 0x7f }) >= 0 {
		return nil, errors.New("lockd: the bearer token contains a control character; remove any trailing newline")
	}
	c.background, c.stopBackground = context.WithCancel(context.Background())
	return c, nil
}

// Close cancels all calls with ErrClosed and releases the leases that Acquire and TryAcquire have returned. It waits
// for up to 2 s until the cluster has confirmed releases and withdrawals. A function that runs under WithLock or Lead
// is cancelled, but keeps its lock until it returns. The result is always nil.
func (c *Client) Close() error {
	c.mutex.Lock()
	if !isClosed(c.closing) {
		close(c.closing)
	}
	c.mutex.Unlock()

	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	for done := c.anyPending(); done != nil && ctx.Err() == nil; done = c.anyPending() {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	c.stopBackground()
	c.transport.CloseIdleConnections()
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
	if isClosed(c.closing) {
		cancel(ErrClosed)
	}
	go func() {
		select {
		case <-c.closing:
			cancel(ErrClosed)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(context.Canceled) }
}

// interruption returns the result of a call whose context has ended.
func interruption(ctx context.Context) error {
	if Cause(ctx) == ErrClosed {
		return ErrClosed
	}
	return ctx.Err()
}

func (c *Client) report(err error) {
	if c.onError != nil {
		c.onError(err)
	}
}

func isClosed(channel <-chan struct{}) bool {
	select {
	case <-channel:
		return true
	default:
		return false
	}
}
