// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// evidence is what a lease has observed since its last renewal. The lease's mutex protects it.
type evidence struct {
	pausedBefore time.Duration // the scheduler's total at that renewal
	failure      error         // the latest of the most informative kind
}

// The kinds of failures, with the most informative last.
const (
	failedToConnect = iota
	failedSilently  // a gateway also stays silent while it waits for the cluster
	failedWithAnswer
)

func kindOfFailure(err error) int {
	switch {
	case statusOf(err) != "":
		return failedWithAnswer
	case errors.Is(err, errNoResponse):
		return failedSilently
	}
	return failedToConnect
}

func (l *Lease) noteFailure(err error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if kindOfFailure(err) >= kindOfFailure(l.seen.failure) {
		l.seen.failure = err
	}
}

func (l *Lease) explainExpiry() error {
	e, name, ttl, paused := l.seen, l.name, l.ttl, l.client.scheduler.pausedSoFar()-l.seen.pausedBefore
	if l.renewal.Err() != nil {
		return about(name, because(ErrLost, errors.New("the lease was not renewed, because the client is closed")))
	}
	text, unavailable := "the lease could not be renewed in time", false
	if paused >= ttl/5 {
		text += fmt.Sprintf("; this process did not run for %.1f s or longer", paused.Seconds())
	}
	// A long pause makes any request overdue.
	if kind := kindOfFailure(e.failure); e.failure != nil && (kind == failedWithAnswer || paused < ttl/2) {
		text += "; " + [...]string{"no connection: ", "no connection or no quorum: ", ""}[kind] +
			strings.TrimPrefix(e.failure.Error(), "lockd: ")
		unavailable = isOutage(e.failure)
	}
	return &LockError{Name: name, Unavailable: unavailable, err: because(ErrLost, errors.New(text))}
}

func endedEarly(answer error) error {
	return because(ErrLost, fmt.Errorf("the cluster ended the grant early: %w", answer))
}
