// SPDX-License-Identifier: Apache-2.0

// go_clock.sh adds this file to a copy of the package, in which steppedNow takes the place of time.Now.
package lockd

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"
)

var wallOffsetHours atomic.Int64

// steppedNow changes only the wall clock's reading, whose seconds begin at bit 30 of the first word.
func steppedNow() time.Time {
	at := time.Now()
	*(*int64)(unsafe.Pointer(&at)) += wallOffsetHours.Load() * 3600 << 30
	return at
}

// leaseWithoutGateway returns a lease of 10 hours.
func leaseWithoutGateway(t *testing.T) *Lease {
	client, err := New(Config{WrapTransport: func(http.RoundTripper) http.RoundTripper {
		return http.NewFileTransport(http.Dir(t.TempDir()))
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	ms := (10 * time.Hour).Milliseconds()
	return newLease(context.Background(), client.background, &waiter{client: client},
		response{LeaseMs: ms, TTLMs: ms, sent: now()})
}

func expectValidAfterStep(t *testing.T, lease *Lease, hours int64, want bool) {
	t.Helper()
	before := steppedNow()
	wallOffsetHours.Add(hours)
	if at := steppedNow(); (at.Round(0).Sub(before) - at.Sub(before)).Round(time.Hour).Hours() != float64(hours) {
		t.Fatal("steppedNow does not match this version of Go")
	}
	if lease.Valid() != want {
		t.Fatalf("after a step of %d h, Valid is not %v", hours, want)
	}
}

func TestLinuxIgnoresTheWallClock(t *testing.T) {
	lease := leaseWithoutGateway(t)
	expectValidAfterStep(t, lease, 100, true)
	expectValidAfterStep(t, lease, -200, true)
}

func TestOtherSystemsCountEachSleepOnce(t *testing.T) {
	lease := leaseWithoutGateway(t)
	expectValidAfterStep(t, lease, 5, true)
	expectValidAfterStep(t, lease, 0, true)
	expectValidAfterStep(t, lease, -100, true)
	expectValidAfterStep(t, lease, 5, false)
}

func TestOtherSystemsSignalAfterASleep(t *testing.T) {
	lease := leaseWithoutGateway(t)
	time.Sleep(1100 * time.Millisecond) // the watch for expiry starts after a second
	wallOffsetHours.Add(10)
	<-lease.Context().Done()
	if err := Cause(lease.Context()); !errors.Is(err, ErrLost) || !strings.Contains(err.Error(), "did not run") {
		t.Fatal(err)
	}
}
