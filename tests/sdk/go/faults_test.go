// SPDX-License-Identifier: Apache-2.0

package tests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockd"
)

// shortTTL makes the client renew often, but leaves the lease long enough for a busy machine.
func shortTTL(x *exchange) { x.grant(fields{"ttl_ms": 250}) }
func queued(x *exchange)   { x.reply(202, fields{"held": false}) }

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
	client, mock := mockClient(t, nil)
	for _, options := range []lockd.Options{{Value: "\xff"}, {Margin: -1}, {TTL: time.Minute, Margin: 31 * time.Second}} {
		if _, err := client.Acquire(background, "a", &options); err == nil {
			t.Errorf("%+v is accepted", options)
		}
	}
	cancelled, cancel := context.WithCancel(background)
	cancel()
	_, err := client.Acquire(cancelled, "a", nil)
	expectError(t, err, context.Canceled)
	expectEqual(t, len(mock.requests("acquire"))+len(mock.requests("release")), 0)
}

func TestAcquireKeepsItsIDThroughFailures(t *testing.T) {
	client, mock := mockClient(t, handlers{"acquire": func(x *exchange) {
		switch x.number {
		case 1:
			x.drop()
		case 2:
			x.fail(504, "DEADLINE")
		case 3:
			x.stream("<html>")
		case 4:
			x.WriteHeader(502)
		case 5, 6, 7:
			queued(x)
		default:
			x.grant(nil)
		}
	}})
	lease := acquire(t, client, "a", &lockd.Options{Wait: 1<<63 - 1, TTL: 24 * time.Hour})
	expectEqual(t, lease.Token(), maxToken)
	requests := mock.requests("acquire")
	for _, body := range requests {
		expectEqual(t, body["request_id"], requests[0]["request_id"])
		if wait := body["wait_ms"].(float64); wait < 1 || wait > 600000 {
			t.Errorf("wait_ms is %v", wait)
		}
	}
	expectError(t, lease.Release(), nil)
	mock.awaitRelease(t, "token", maxToken)
	mock.awaitRelease(t, "request_id", requests[0]["request_id"]) // a late copy must not take the lock again
}

func TestRemovedWaiterQueuesWithANewID(t *testing.T) {
	var removed atomic.Value
	client, mock := mockClient(t, handlers{"acquire": func(x *exchange) {
		if removed.CompareAndSwap(nil, x.body["request_id"]); removed.Load() == x.body["request_id"] {
			x.fail(409, "CANCELLED")
		} else {
			x.grant(nil)
		}
	}})
	acquire(t, client, "a", &lockd.Options{Wait: time.Minute})
	if len(mock.requests("acquire")) < 2 {
		t.Fatal("the request was not repeated")
	}
}

func TestLateGrantIsRenewedBeforeUse(t *testing.T) {
	client, _ := mockClient(t, handlers{"acquire": func(x *exchange) {
		if x.number == 1 {
			time.Sleep(300 * time.Millisecond)
			x.grant(fields{"lease_ms": 250, "ttl_ms": 300})
		} else {
			x.grant(nil)
		}
	}})
	expectEqual(t, acquire(t, client, "a", nil).Valid(), true)
}

func TestWaitsEndInAnOutageAndAreWithdrawnLater(t *testing.T) {
	var healed, withdrawn atomic.Bool
	client, _ := mockClient(t, handlers{"acquire": (*exchange).hang, "release": func(x *exchange) {
		if !healed.Load() {
			x.drop()
		}
		withdrawn.Store(x.body["request_id"] != nil)
		x.reply(200, fields{})
	}})
	_, err := client.Acquire(background, "a", &lockd.Options{Wait: time.Millisecond})
	expectError(t, err, lockd.ErrTimeout)
	_, err = client.TryAcquire(background, "a", nil)
	expectError(t, err, lockd.ErrUnavailable)
	healed.Store(true)
	eventually(t, "a withdrawal", withdrawn.Load)
}

func TestFrozenAndMisconfiguredGatewaysAreSkipped(t *testing.T) {
	t.Parallel()
	frozen := newMock(t, handlers{"acquire": (*exchange).hang})
	wrong := newMock(t, handlers{"acquire": func(x *exchange) { x.WriteHeader(404) }})
	var reports atomic.Int32
	client := newClient(t, lockd.Config{Gateways: []string{frozen.url, wrong.url, newMock(t, nil).url + "/prefix/"},
		OnError: func(error) { reports.Add(1) }})
	acquire(t, client, "a", nil)
	expectEqual(t, reports.Load() >= 2, true)
}

func TestRedirectIsNotFollowed(t *testing.T) {
	t.Parallel()
	target := newMock(t, nil)
	mock := newMock(t, handlers{"acquire": func(x *exchange) {
		http.Redirect(x, x.request, target.url+"/v1/lease/acquire", http.StatusTemporaryRedirect)
	}})
	_, err := newClient(t, lockd.Config{Gateways: []string{mock.url}, BearerToken: "secret"}).Acquire(background, "a", nil)
	expectResponse(t, err, 307)
	expectEqual(t, len(target.requests("acquire")), 0)
}

func TestRenewalSurvivesRefusalsAndSlowResponses(t *testing.T) {
	client, _ := mockClient(t, handlers{"acquire": shortTTL, "renew": func(x *exchange) {
		switch x.number {
		case 1:
			x.fail(401, "DENIED")
		case 2:
			x.WriteHeader(404)
		default:
			time.Sleep(time.Second) // longer than the delay before the next attempt
			x.grant(fields{"recalled": true})
		}
	}})
	lease := acquire(t, client, "a", nil)
	<-lease.Context().Done()
	expectError(t, lockd.Cause(lease.Context()), lockd.ErrRecalled)
	expectEqual(t, lease.Valid(), true)
}

func TestLossWhileDrainingAfterARecall(t *testing.T) {
	client, mock := mockClient(t, handlers{"renew": (*exchange).hang, "acquire": func(x *exchange) {
		x.grant(fields{"recalled": true, "ttl_ms": 3000, "lease_ms": 2500})
	}})
	err := client.WithLock(background, "a", nil, func(ctx context.Context, lease *lockd.Lease) error {
		derived, cancel := context.WithTimeout(ctx, time.Hour)
		defer cancel()
		expectError(t, lockd.Cause(derived), lockd.ErrRecalled)
		<-lease.Ended()
		expectEqual(t, lease.Valid(), false)
		expectError(t, lease.SetValue(background, "late"), lockd.ErrLost)
		renewals := len(mock.requests("renew"))
		eventually(t, "a renewal after the loss", func() bool { return len(mock.requests("renew")) > renewals })
		return io.EOF
	})
	expectError(t, err, lockd.ErrLost)
	expectError(t, err, io.EOF)
}

func TestMarginEndsTheLeaseEarly(t *testing.T) {
	client, _ := mockClient(t, handlers{"renew": (*exchange).hang, "acquire": func(x *exchange) {
		x.grant(fields{"ttl_ms": 3000, "lease_ms": 3_603_000})
	}})
	lease := acquire(t, client, "a", &lockd.Options{TTL: 2 * time.Hour, Margin: time.Hour})
	eventually(t, "the signal", func() bool { return lease.Context().Err() != nil })
	expectError(t, lockd.Cause(lease.Context()), lockd.ErrLost)
}

func TestSetValueRepeatsAfterMismatch(t *testing.T) {
	client, _ := mockClient(t, handlers{"renew": func(x *exchange) {
		switch {
		case x.body["value"] == "old cluster":
			x.fail(503, "TOO_OLD")
		case x.body["value"] != nil && x.body["ttl_version"] != float64(1<<53-1):
			x.fail(409, "MISMATCH")
		default:
			x.grant(fields{"ttl_version": int64(1<<53 - 1)})
		}
	}})
	lease := acquire(t, client, "a", nil)
	expectError(t, lease.SetValue(background, "new"), nil)
	expectResponse(t, lease.SetValue(background, "old cluster"), 503)
	expectEqual(t, lease.Valid(), true)
}

func TestReleaseOfAnEndedLeaseIsALoss(t *testing.T) {
	client, _ := mockClient(t, handlers{"release": func(x *exchange) { x.fail(409, "NOT_HOLDER") }})
	eventually(t, "a release that needs one attempt", func() bool {
		return errors.Is(acquire(t, client, "a", nil).Release(), lockd.ErrLost)
	})
}

func TestLostResponseToAReleaseIsNoLoss(t *testing.T) {
	client, _ := mockClient(t, handlers{"release": func(x *exchange) {
		if x.number == 1 {
			x.drop()
		}
		x.fail(409, "NOT_HOLDER")
	}})
	expectError(t, client.WithLock(background, "a", nil, func(context.Context, *lockd.Lease) error { return nil }), nil)
}

func TestPanicReleasesTheLock(t *testing.T) {
	client, mock := mockClient(t, nil)
	defer func() {
		expectEqual(t, recover(), "failure")
		mock.awaitRelease(t, "token", maxToken)
	}()
	_ = client.WithLock(background, "a", nil, func(context.Context, *lockd.Lease) error { panic("failure") })
}

func TestLeadContinuesOnlyAfterCancellation(t *testing.T) {
	client, _ := mockClient(t, handlers{"acquire": func(x *exchange) { x.grant(fields{"recalled": true}) }})
	results := []error{nil, fmt.Errorf("query: %w", context.Canceled), lockd.ErrRecalled, lockd.ErrRevoked, io.EOF}
	terms := 0
	err := client.Lead(background, "a", nil, func(context.Context, *lockd.Lease) error {
		terms++
		return results[terms-1]
	})
	expectError(t, err, io.EOF)
	expectEqual(t, terms, len(results))
}

func TestCloseLetsWorkDrain(t *testing.T) {
	client, mock := mockClient(t, handlers{"acquire": shortTTL})
	plain := acquire(t, client, "plain", nil)
	err := client.Lead(background, "drains", nil, func(ctx context.Context, lease *lockd.Lease) error {
		client.Close()
		<-ctx.Done()
		expectError(t, lockd.Cause(ctx), lockd.ErrClosed)
		mock.awaitRelease(t, "name", "plain")
		renewals := len(mock.requests("renew"))
		eventually(t, "renewals after Close", func() bool { return len(mock.requests("renew")) > renewals+2 })
		expectEqual(t, []bool{lease.Valid(), plain.Valid()}, []bool{true, false})
		return nil
	})
	expectError(t, err, lockd.ErrClosed)
	mock.awaitRelease(t, "name", "drains")
	_, err = client.Acquire(background, "a", nil)
	expectError(t, err, lockd.ErrClosed)
}

func TestObserveResumes(t *testing.T) {
	const leader = `data: {"event":"leader","token":"` + maxToken + `","value":"%s"}` + "\n\n"
	client, _ := mockClient(t, handlers{"observe": func(x *exchange) {
		switch x.body["since"] {
		case nil:
			x.stream("retry: 500\n\n:\n\nid: 5\n" + fmt.Sprintf(leader, "a") + "id: 99\ndata: {\"ev")
		case "5":
			x.stream("id: 6\n" + fmt.Sprintf(leader, "a") + "id: 7\n" + fmt.Sprintf(leader, "b") + "id: 1\n\n")
		case "1":
			x.stream("id: 8\ndata: {\"event\":\"gap\"}\n\nid: 9\ndata: {\"event\":\"vacant\",\"token\":null}\n\n")
		default:
			x.fail(403, "DENIED")
		}
	}})
	var states []*lockd.Leader
	expectResponse(t, client.Observe(background, "a", func(l *lockd.Leader) { states = append(states, l) }), 403)
	expectEqual(t, len(states), 3)
	expectEqual(t, []any{states[0].Token, states[0].Value, states[1].Value, states[2]}, []any{maxToken, "a", "b", nil})
}
