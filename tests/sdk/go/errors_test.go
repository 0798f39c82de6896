// SPDX-License-Identifier: Apache-2.0

package tests

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"lockd"
)

// expectLock compares the name, the field Unavailable, and whether the error matches ErrUnavailable.
func expectLock(t *testing.T, err error, want ...any) {
	t.Helper()
	var e *lockd.LockError
	if !errors.As(err, &e) {
		t.Fatalf("the error %v names no lock", err)
	}
	expectEqual(t, []any{e.Name, e.Unavailable, errors.Is(err, lockd.ErrUnavailable)}, want)
}

func TestErrorsNameTheLock(t *testing.T) {
	reported := make(chan error, 10)
	client := script{"acquire b": {`{"error":{"status":"HELD"}}`}, "acquire c": {renewSoon},
		"renew c": {malformed, revoked}}.client(t, func(err error) { reported <- err })
	lease := acquire(t, client, "c", nil)
	expectLock(t, <-reported, "c", true, true)
	<-lease.Ended()
	expectEqual(t, lease.Release() == lockd.ErrRevoked, true)
	_, err := client.TryAcquire(background, "a", &lockd.Options{MoreNames: &[]string{"b"}})
	expectLock(t, err, "b", false, false)
}

func TestLossInAnOutage(t *testing.T) {
	client, _ := clientWithout(t, "renew")
	expectLock(t, client.WithLock(background, "outage", &lockd.Options{Margin: 5 * time.Second},
		func(ctx context.Context, _ *lockd.Lease) error {
			<-ctx.Done()
			return ctx.Err()
		}), "outage", true, false)
}

func TestFailingGatewayHidesNoLimit(t *testing.T) {
	t.Parallel()
	serve := func(body string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.WriteString(w, body)
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	urls := []string{serve(`{"error":{"status":"LIMIT","message":"the quota of locks"}}`), serve("")}
	_, err := newClient(t, lockd.Config{Gateways: urls}).TryAcquire(background, "a", nil)
	expectLock(t, err, "a", true, true)
	expectMatch(t, err.Error(), "the quota of locks")
}
