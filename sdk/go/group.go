// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sort"
	"time"
)

// acquireGroup acquires the waiter's lock and those of Options.MoreNames. The result is a Lease that has one part for
// each lock. The cluster and all libraries order names by their bytes in UTF-8, so two such calls cannot deadlock.
func acquireGroup(ctx, parent, renewal context.Context, w waiter) (*Lease, error) {
	names := append([]string{w.name}, *w.options.MoreNames...)
	sort.Strings(names)
	for i := 1; i < len(names); i++ {
		if names[i] == names[i-1] {
			return nil, fmt.Errorf("lockd: the name %q is given twice; list each lock once", names[i])
		}
	}
	for {
		group := &Lease{client: w.client, name: w.name, changing: make(chan struct{}, 1)}
		group.begin(parent, math.MaxInt64)
		group.renewal, group.stopRenewal = context.WithCancel(renewal)
		group.parts = make([]*Lease, 0, len(names))
		err := group.acquireParts(ctx, w, names)
		group.Valid() // cancels the context if a timer is late
		signal := Cause(group.ctx)
		if err == nil && signal == nil {
			return group, nil
		}
		releaseErr := group.release(0, cleanUpWait)
		if ctx.Err() != nil {
			return nil, interruption(ctx)
		}
		if signal == nil {
			return nil, err
		}
		// Taking an earlier lock again while holding a later one could deadlock, so the call starts again.
		if errors.Is(releaseErr, ErrLost) {
			w.client.reportLoss(group.failedName(), releaseErr)
		} else {
			w.client.report(about(w.name, fmt.Errorf("lockd: acquiring %q again: %w", names, signal)))
		}
		sleepUntil(ctx, now()+minBackoff)
	}
}

// acquireParts ends early if one of the parts is recalled or lost.
func (l *Lease) acquireParts(ctx context.Context, w waiter, names []string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	maxHold := w.options.MaxHold
	for i, name := range names {
		// The time must not run while the call waits for a later lock. The recall of the last one signals the group.
		w.name, w.options.MaxHold, w.continues = name, 0, i > 0
		if i == len(names)-1 {
			w.options.MaxHold = maxHold
		}
		part, err := w.acquire(ctx, context.Background(), l.renewal)
		if err != nil {
			return err
		}
		if l.parts = append(l.parts, part); part.name == l.name {
			l.token = part.token
		}
		go func() {
			<-part.ctx.Done()
			if part.Valid() {
				l.cancel(Cause(part.ctx))
				cancel()
			}
			<-part.held.Done()
			l.endWith(part.check())
			cancel()
		}()
	}
	return nil
}

// failedName returns the name of the lock whose error the release has returned.
func (l *Lease) failedName() string {
	for _, part := range l.parts {
		if part.releaseErr == l.releaseErr {
			return part.name
		}
	}
	return l.name
}

func (l *Lease) setValues(ctx context.Context, value string) error {
	for _, part := range l.parts {
		if err := l.check(); err != nil {
			return err
		}
		if err := part.SetValue(ctx, value); err != nil {
			if ended := l.check(); ended != nil {
				return ended
			}
			return err
		}
	}
	return nil
}

// releaseParts releases all parts at the same time. A loss takes precedence over other failures.
func (l *Lease) releaseParts(cooldown, wait time.Duration, lost error) error {
	l.stopRenewal()
	if lost != nil {
		wait = cleanUpWait
	}
	// A periodic job that the cluster has ended on one lock must not block the others for the period.
	for _, part := range l.parts {
		if cooldown == restOfPeriod && part.periodEnd > 0 && statusOf(part.check()) == "NOT_HOLDER" {
			cooldown = part.waiter.options.LockDelay
		}
	}
	results := make(chan error)
	for _, part := range l.parts {
		go func(part *Lease) { results <- part.release(cooldown, wait) }(part)
	}
	result := lost
	for range l.parts {
		if err := <-results; result == nil || errors.Is(err, ErrLost) && !errors.Is(result, ErrLost) {
			result = err
		}
	}
	return result
}
