// SPDX-License-Identifier: Apache-2.0

package tests

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"lockd"
)

// Programs may compare options, or use them as keys.
var _ map[lockd.Options]bool

func TestInvalidKindsSendNothing(t *testing.T) {
	client, acquires := clientWithout(t, "acquire")
	for _, options := range []lockd.Options{
		{Permits: 1}, {Of: 2}, {Permits: 3, Of: 2}, {Permits: -1, Of: 2}, {Shared: true, Permits: 1, Of: 2},
		{OncePer: -1}, {OncePer: 31 * 24 * time.Hour}, {OncePer: 1, Shared: true}, {OncePer: 1, Permits: 1, Of: 2},
		{MoreNames: &[]string{"b", "a"}},
	} {
		if _, err := client.TryAcquire(background, "a", &options); err == nil {
			t.Errorf("%+v is accepted", options)
		}
	}
	expectEqual(t, client.Lead(background, "a", &lockd.Options{OncePer: time.Hour}, nil) != nil, true)
	expectEqual(t, acquires.Load(), 0)
}

func TestOneLeaseStandsForSeveralNames(t *testing.T) {
	client := realClient(t)
	names := []string{"group/c", "group/a"}
	lease := acquire(t, client, "group/b", &lockd.Options{TTL: time.Hour, MoreNames: &names})
	expectEqual(t, []any{names, lease.Name(), lease.Token(), len(lease.Tokens())},
		[]any{"[group/c group/a]", "group/b", lease.Tokens()["group/b"], 3})
	expectError(t, lease.SetValue(background, "changed"), nil)
	for name, token := range lease.Tokens() {
		holder, err := client.Leader(background, name)
		expectError(t, err, nil)
		expectEqual(t, []any{holder.Token, holder.Value}, []any{token, "changed"})
	}
	expectEqual(t, lease.ReleaseWithCooldown(-1) != nil && lease.Valid(), true)
	expectError(t, lease.ReleaseWithCooldown(time.Hour), nil)
	<-lease.Ended()
	expectError(t, lockd.Cause(lease.Context()), lockd.ErrReleased)
	for name := range lease.Tokens() {
		_, err := client.Acquire(background, name, &lockd.Options{FailInCooldown: true})
		expectError(t, err, lockd.ErrHeld)
	}
}

func TestFailedJobStartsItsCooldownUnlessItReleasesWithoutOne(t *testing.T) {
	client := realClient(t)
	daily := &lockd.Options{TTL: time.Hour, OncePer: 31*24*time.Hour - time.Millisecond}
	expectError(t, client.WithLock(background, "daily", daily, func(_ context.Context, lease *lockd.Lease) error {
		return lease.ReleaseWithCooldown(0)
	}), nil)
	fail := func(context.Context, *lockd.Lease) error { return io.EOF }
	expectError(t, client.WithLock(background, "daily", daily, fail), io.EOF)
	err := client.WithLock(background, "daily", daily, fail)
	expectError(t, err, lockd.ErrSkipped)
	expectError(t, err, lockd.ErrHeld)
	_, err = client.TryAcquire(background, "daily", nil)
	expectEqual(t, errors.Is(err, lockd.ErrHeld) && !errors.Is(err, lockd.ErrSkipped), true)
}
