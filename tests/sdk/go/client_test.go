// SPDX-License-Identifier: Apache-2.0

package tests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockd"
)

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// clientWithout returns a client whose transport fails all requests with the action, and counts them.
func clientWithout(t *testing.T, action string) (*lockd.Client, *atomic.Int32) {
	var count atomic.Int32
	config := realConfig(t)
	config.WrapTransport = func(standard http.RoundTripper) http.RoundTripper {
		return transportFunc(func(r *http.Request) (*http.Response, error) {
			if path.Base(r.URL.Path) != action {
				return standard.RoundTrip(r)
			}
			count.Add(1)
			return nil, io.ErrClosedPipe
		})
	}
	return newClient(t, config), &count
}

func TestInvalidConfiguration(t *testing.T) {
	for _, url := range []string{"", "127.0.0.1:7680", "ftp://127.0.0.1", "http://u:secret@127.0.0.1", "http://127.0.0.1?a"} {
		if _, err := lockd.New(lockd.Config{Gateways: []string{url}}); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", url, err)
		}
	}
	if _, err := lockd.New(lockd.Config{BearerToken: "secret\n"}); err == nil || strings.Contains(err.Error(), "secret") {
		t.Error(err)
	}
}

func TestInvalidArgumentsSendNothing(t *testing.T) {
	client, acquires := clientWithout(t, "acquire")
	for _, options := range []lockd.Options{{Value: "\xff"}, {Margin: -1}, {TTL: time.Minute, Margin: 31 * time.Second}} {
		if _, err := client.Acquire(background, "a", &options); err == nil {
			t.Errorf("%+v is accepted", options)
		}
	}
	cancelled, cancel := context.WithCancel(background)
	cancel()
	_, err := client.Acquire(cancelled, "a", nil)
	expectError(t, err, context.Canceled)
	expectEqual(t, acquires.Load(), 0)
}

func TestTransportCanBeReplaced(t *testing.T) {
	reported := make(chan error, 1)
	ctx, cancel := context.WithCancel(background)
	client := newClient(t, lockd.Config{
		WrapTransport: func(http.RoundTripper) http.RoundTripper {
			return transportFunc(func(*http.Request) (*http.Response, error) { return nil, io.ErrClosedPipe })
		},
		OnError: func(err error) {
			cancel()
			reported <- err
		}})
	_, err := client.Leader(ctx, "a")
	expectError(t, err, context.Canceled)
	expectError(t, <-reported, io.ErrClosedPipe)
}

func TestMarginEndsTheLeaseEarly(t *testing.T) {
	client, _ := clientWithout(t, "renew")
	options := &lockd.Options{TTL: 20 * time.Second, Margin: 10 * time.Second}
	err := client.WithLock(background, "margin", options, func(ctx context.Context, lease *lockd.Lease) error {
		derived, cancel := context.WithTimeout(ctx, time.Hour)
		defer cancel()
		<-lease.Ended()
		<-derived.Done()
		expectError(t, lockd.Cause(derived), lockd.ErrLost)
		time.Sleep(3 * time.Second) // longer than the default margin
		_, err := client.TryAcquire(background, "margin", nil)
		expectError(t, err, lockd.ErrHeld)
		return io.EOF
	})
	expectError(t, err, lockd.ErrLost)
	expectError(t, err, io.EOF)
}

func TestPanicReleasesTheLock(t *testing.T) {
	client := realClient(t)
	defer func() {
		expectEqual(t, recover(), "failure")
		acquire(t, client, "panic", &lockd.Options{Wait: time.Minute})
	}()
	_ = client.WithLock(background, "panic", long, func(context.Context, *lockd.Lease) error { panic("failure") })
}

func TestLeadContinuesOnlyAfterCancellation(t *testing.T) {
	results := []error{nil, fmt.Errorf("query: %w", context.Canceled), lockd.ErrRecalled, lockd.ErrRevoked, io.EOF}
	terms := 0
	err := realClient(t).Lead(background, "terms", &lockd.Options{MaxHold: time.Millisecond},
		func(ctx context.Context, _ *lockd.Lease) error {
			<-ctx.Done()
			terms++
			return results[terms-1]
		})
	expectError(t, err, io.EOF)
	expectEqual(t, terms, len(results))
}

func TestWorkCanCloseItsClient(t *testing.T) {
	client := realClient(t)
	err := client.Lead(background, "closes", nil, func(ctx context.Context, lease *lockd.Lease) error {
		client.Close()
		expectError(t, lockd.Cause(ctx), lockd.ErrClosed)
		time.Sleep(10 * time.Second) // the TTL
		expectEqual(t, lease.Valid(), true)
		return nil
	})
	expectError(t, err, lockd.ErrClosed)
	_, err = client.Acquire(background, "a", nil)
	expectError(t, err, lockd.ErrClosed)
}

func TestFakeLease(t *testing.T) {
	lease, signal := lockd.NewFakeLease(background, "a", 7)
	signal(lockd.ErrRecalled)
	expectError(t, lockd.Cause(lease.Context()), lockd.ErrRecalled)
	expectEqual(t, []any{lease.Name(), lease.Token(), lease.Valid(), lease.SetValue(background, "")}, "[a 7 true <nil>]")
	signal(lockd.ErrRevoked)
	<-lease.Ended()
	expectEqual(t, errors.Is(lease.Release(), lockd.ErrLost) && !lease.Valid(), true)

	var zero lockd.Lease
	expectEqual(t, []any{zero.Valid(), zero.Context().Err(), zero.Release(), zero.Valid()}, "[true <nil> <nil> false]")
}
