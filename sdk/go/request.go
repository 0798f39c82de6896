// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	pathAcquire = "lease/acquire"
	pathRenew   = "lease/renew"
	pathRelease = "lease/release"
	pathBatch   = "lease/batch"

	responseBytesMax = 64 << 20 // an election lists all of its candidates
)

// A request is one HTTP request that can be repeated safely.
type request struct {
	path   string // below /v1/
	fields fields // the JSON body, or the query if `get` is set
	get    bool

	wait          time.Duration // how long an acquire waits for the lock
	hedgeDelay    time.Duration // after `wait` and this time, the next gateway gets the request too
	leases        []*Lease      // that a renewal extends; more than one form a list
	maxBackoff    time.Duration
	isFinal       func(*Error) bool // whether an error from lockd-web ends the call; nil: isClientError
	persistent    bool              // continue even if all gateways are misconfigured
	isLongRunning bool              // of Lead or Observe
	single        bool              // never batched
	lacksPermit   bool              // a long poll is gathered into a batch, or else becomes a short one
	isNew         bool              // a read, or an acquire without a queue position: its failure would lose nothing

	onRefusal func(took time.Duration) // if set, follows each attempt that fails with an HTTP status
}

// A response has the fields of all successful responses.
type response struct {
	Held       *bool   `json:"held"`
	Token      uint64  `json:"token,string"`
	LeaseMs    int64   `json:"lease_ms"`
	LeasesMs   []int64 `json:"leases_ms"` // 0: renew the lease alone; -1: no answer yet
	TTLMs      int64   `json:"ttl_ms"`
	TTLVersion uint64  `json:"ttl_version"`
	Recalled   bool    `json:"recalled"`
	Mode       string  `json:"mode"`
	Warning    string  `json:"warning"`
	Name       string  `json:"name"`
	Leader     *Leader `json:"leader"`

	sent     time.Duration // when the request that got this response was sent
	repeated bool          // another copy of the request may have taken effect, or may still
	// The response came in a batch that is still using the connection.
	leftNoConnection bool
}

// leaseEnd counts from when the request was sent, not from when the response arrived.
func (r response) leaseEnd() time.Duration { return r.sent + time.Duration(r.LeaseMs)*time.Millisecond }

// leaseStart is when the request was sent, unless it has waited in the queue. Its lease is then longer than the TTL.
func (r response) leaseStart() time.Duration {
	if r.LeaseMs > r.TTLMs {
		return now()
	}
	return r.sent
}

func (r response) isGrant() bool { return r.Held != nil && *r.Held && r.Token > 0 && r.TTLMs > 0 }

// answers rejects a successful response that does not come from lockd-web.
func (r response) answers(asked request) bool {
	switch asked.path {
	case pathAcquire:
		return r.isGrant() || r.Held != nil && !*r.Held
	case pathRenew:
		if len(asked.leases) > 1 {
			return len(r.LeasesMs) == len(asked.leases)
		}
		return r.isGrant()
	case "election":
		return r.Name != ""
	}
	return true
}

// validate rejects text that the JSON encoder would change silently. The gateway checks everything else.
func (r request) validate() error {
	for key, value := range r.fields {
		if text, ok := value.(string); ok && !utf8.ValidString(text) {
			return fmt.Errorf("lockd: the %s is not valid UTF-8; encode binary data as text", key)
		}
	}
	return nil
}

func (r request) isShortPoll() bool { return r.path == pathAcquire && r.wait <= shortPoll }

// outlastsCall reports whether an overtaken copy continues once it has a connection, which cancelling would close.
func (r request) outlastsCall() bool { return r.persistent || r.isShortPoll() }

// canBeBatched excludes long polls, which would keep the connection of a batch for seconds.
func (r request) canBeBatched() bool { return !r.get && !r.single && r.wait <= shortPoll }

// load is low for an acquire that may wait. The waiters of a contended lock would otherwise cause batches of one line,
// which are slower than single requests.
func (r request) load() int32 {
	if r.wait > 0 {
		return int32((loneLoadMax + windowSize - 1) / windowSize) // a full window leads to batches
	}
	return loneLoadMax / 2
}

// roundTrip sends a POST request, or a GET request if there is no content type. It follows no redirect.
func (c *Client) roundTrip(ctx context.Context, t *route, path, contentType string,
	body []byte) (*http.Response, error) {
	ctx = context.WithValue(ctx, routeKey{}, t)
	return c.reloader.send(t, func(bearerToken string) (*http.Response, error) {
		message, err := http.NewRequestWithContext(ctx, http.MethodGet, t.gateway.url+"/v1/"+path, bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		if contentType != "" {
			message.Method = http.MethodPost
			message.Header.Set("Content-Type", contentType)
		}
		if bearerToken != "" {
			message.Header.Set("Authorization", "Bearer "+bearerToken)
		}
		return c.transport.RoundTrip(message)
	})
}

// open sends the request to one gateway and returns the body of a successful response.
func (c *Client) open(ctx context.Context, t *route, r request) (io.ReadCloser, error) {
	path, contentType := r.path, ""
	t.isNew = r.isNew
	var body []byte
	if r.get {
		query := url.Values{}
		for key, value := range r.fields {
			query.Set(key, fmt.Sprint(value))
		}
		path += "?" + strings.ReplaceAll(query.Encode(), "+", "%20")
	} else {
		contentType, body = "application/json", r.appendBody(make([]byte, 0, 128))
	}
	reply, err := c.roundTrip(ctx, t, path, contentType, body)
	if err != nil {
		return nil, err
	}
	if !isSuccess(reply.StatusCode) {
		return nil, readFailure(reply)
	}
	return reply.Body, nil
}

func isSuccess(status int) bool { return status == http.StatusOK || status == http.StatusAccepted }

func readFailure(reply *http.Response) error {
	defer reply.Body.Close()
	var document struct{ Error *Error }
	if decode(reply.Body, &document) != nil {
		document.Error = nil
	}
	return responseError(reply.StatusCode, document.Error)
}

// responseError completes the error from the body of a response, which may be nil.
func responseError(status int, e *Error) error {
	if e == nil || e.Status == "" {
		e = &Error{Message: "the response does not come from lockd-web; check the URL and any proxy"}
	}
	return &Error{status, printable(e.Status), printable(e.Field), printable(e.Message)}
}

var (
	errMalformed  = errors.New("the response is malformed; check that the URL leads to lockd-web")
	errNoResponse = errors.New("no response in time from the gateway or from the cluster behind it")
)

func decode(body io.Reader, document any) error {
	text, err := io.ReadAll(io.LimitReader(body, responseBytesMax))
	if err == nil && json.Unmarshal(text, document) != nil {
		return errMalformed
	}
	return err
}

func isClientError(e *Error) bool {
	return e.HTTPStatus < 500 && e.HTTPStatus != http.StatusRequestTimeout && e.HTTPStatus != http.StatusTooManyRequests
}

// ends reports whether err is the cluster's answer, which another attempt would not change.
func (r request) ends(err error) bool {
	var e *Error
	if !errors.As(err, &e) || e.Status == "" {
		return false
	}
	if (e.HTTPStatus == http.StatusUnauthorized || e.HTTPStatus == http.StatusForbidden) && e.Status == "MISUSE" {
		return false // this gateway is read-only, or does not know the user yet
	}
	if r.isFinal != nil {
		return r.isFinal(e)
	}
	return isClientError(e)
}

// isMisconfiguration reports whether err shows a wrong URL or certificate, as opposed to an outage.
func isMisconfiguration(err error) bool {
	var e *Error
	var network *net.OpError
	switch {
	case errors.As(err, &e):
		return isClientError(e) && e.Field != "kid" // the key of a new token may still reach the gateway
	case errors.As(err, &network) && network.Op == "remote error": // a TLS alert; Go 1.19 has no type for it
		return strings.Contains(network.Err.Error(), "certificate")
	}
	return isUnrouted(err) || errors.As(err, &tls.RecordHeaderError{})
}

// isUnrouted recognizes a proxy that rejects a request itself or presents its default certificate. An ingress does that
// for a moment when it restarts.
func isUnrouted(err error) bool {
	status := proxyStatus(err)
	return status >= 300 && status < 500 && status != http.StatusRequestTimeout ||
		errors.As(err, &x509.UnknownAuthorityError{}) || errors.As(err, &x509.HostnameError{}) ||
		errors.As(err, &x509.CertificateInvalidError{})
}

// isAtLimit recognizes a quota, and a limit of the gateway or the cluster.
func isAtLimit(err error) bool { return statusOf(err) == "LIMIT" || statusOf(err) == "BUSY" }

func isThrottled(err error) bool { return proxyStatus(err) == http.StatusTooManyRequests }

// proxyStatus returns the HTTP status of a response that does not come from lockd-web, or 0.
func proxyStatus(err error) int {
	var e *Error
	if errors.As(err, &e) && e.Status == "" {
		return e.HTTPStatus
	}
	return 0
}
