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

	responseBytesMax = 64 << 20 // an election lists all of its candidates
)

type fields map[string]any

// A request is one HTTP request that can be repeated safely.
type request struct {
	path   string // below /v1/
	fields fields // the JSON body, or the query if `get` is set
	get    bool

	wait       time.Duration // how long an acquire waits for the lock
	hedgeDelay time.Duration // after `wait` and this time, the next gateway gets the request too
	maxBackoff time.Duration
	isFinal    func(*Error) bool // whether an error from lockd-web ends the call; nil: isClientError
	persistent bool              // continue even if all gateways are misconfigured
}

// A response has the fields of all successful responses.
type response struct {
	Held       *bool   `json:"held"`
	Token      uint64  `json:"token,string"`
	LeaseMs    int64   `json:"lease_ms"`
	TTLMs      int64   `json:"ttl_ms"`
	TTLVersion uint64  `json:"ttl_version"`
	Recalled   bool    `json:"recalled"`
	Mode       string  `json:"mode"`
	Name       string  `json:"name"`
	Leader     *Leader `json:"leader"`

	sent     time.Duration // when the request that got this response was sent
	repeated bool          // another copy of the request may have taken effect, or may still
}

// leaseEnd counts from when the request was sent, not from when the response arrived.
func (r response) leaseEnd() time.Duration { return r.sent + time.Duration(r.LeaseMs)*time.Millisecond }

func (r response) isGrant() bool { return r.Held != nil && *r.Held && r.Token > 0 && r.TTLMs > 0 }

// answers rejects a successful response that does not come from lockd-web.
func (r response) answers(path string) bool {
	switch path {
	case pathAcquire:
		return r.isGrant() || r.Held != nil && !*r.Held
	case pathRenew:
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

func (r request) body() ([]byte, error) {
	if r.path != pathAcquire {
		return json.Marshal(r.fields)
	}
	body := fields{"wait_ms": milliseconds(r.wait)}
	for key, value := range r.fields {
		body[key] = value
	}
	return json.Marshal(body)
}

// open sends the request to one gateway and returns the body of a successful response. It follows no redirect.
func (c *Client) open(ctx context.Context, t target, r request) (io.ReadCloser, error) {
	ctx = context.WithValue(ctx, routeKey{}, route{t.poolFor(r), t.address})
	method, location := http.MethodPost, t.gateway.url+"/v1/"+r.path
	var body []byte
	var err error
	if r.get {
		query := url.Values{}
		for key, value := range r.fields {
			query.Set(key, fmt.Sprint(value))
		}
		method, location = http.MethodGet, location+"?"+strings.ReplaceAll(query.Encode(), "+", "%20")
	} else if body, err = r.body(); err != nil {
		return nil, err
	}
	message, err := http.NewRequestWithContext(ctx, method, location, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if !r.get {
		message.Header.Set("Content-Type", "application/json")
	}
	if c.bearerToken != "" {
		message.Header.Set("Authorization", "Bearer "+c.bearerToken)
	}
	reply, err := c.transport.RoundTrip(message)
	if err != nil {
		return nil, err
	}
	if reply.StatusCode == http.StatusOK || reply.StatusCode == http.StatusAccepted {
		return reply.Body, nil
	}
	defer reply.Body.Close()
	var document struct{ Error Error }
	if decode(reply.Body, &document) != nil || document.Error.Status == "" {
		document.Error = Error{Message: "the response does not come from lockd-web; check the URL and any proxy"}
	}
	document.Error.HTTPStatus = reply.StatusCode
	if r.isUnknownTo(&document.Error) {
		document.Error.Status = "TOO_OLD"
		document.Error.Message = "this lockd-web does not support shared locks and semaphores; upgrade it"
	}
	return nil, &document.Error
}

// isUnknownTo recognizes how the gateways of earlier releases refuse the fields of shared locks and semaphores.
func (r request) isUnknownTo(e *Error) bool {
	hasMode := r.fields["shared"] != nil || r.fields["of"] != nil ||
		r.fields["token"] != nil && r.fields["request_id"] != nil
	return hasMode && e.HTTPStatus == http.StatusBadRequest &&
		(strings.HasPrefix(e.Message, "unknown field") || strings.HasPrefix(e.Message, "token and request_id cannot"))
}

// send sends the request to one gateway and reads the response.
func (c *Client) send(ctx context.Context, t target, r request) (response, error) {
	ctx, cancel := context.WithTimeout(ctx, r.wait+attemptTimeout)
	defer cancel()
	result := response{sent: now()}
	body, err := c.open(ctx, t, r)
	if err == nil {
		defer body.Close()
		err = decode(body, &result)
	}
	if err == nil && !result.answers(r.path) {
		err = errMalformed
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = errNoResponse
	}
	return result, err
}

var (
	errMalformed  = errors.New("the response is malformed; check that the URL leads to lockd-web")
	errNoResponse = errors.New("the gateway does not respond")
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
	if e.HTTPStatus == http.StatusBadRequest && e.Status == "TOO_OLD" {
		return false // another gateway may be newer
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
		return isClientError(e)
	case errors.As(err, &network) && network.Op == "remote error": // a TLS alert; Go 1.19 has no type for it
		return strings.Contains(network.Err.Error(), "certificate")
	}
	return errors.As(err, &x509.UnknownAuthorityError{}) || errors.As(err, &x509.HostnameError{}) ||
		errors.As(err, &x509.CertificateInvalidError{}) || errors.As(err, &tls.RecordHeaderError{})
}
