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
	wakeUp  time.Duration // the lease reads the clock again by this time, unless the process is paused
	paused  time.Duration
	failure error // the latest of the most informative kind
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

func (e *evidence) noteRunning(at time.Duration) {
	e.paused += longer(at-e.wakeUp, 0)
	e.wakeUp = longer(e.wakeUp, at)
}

func (e *evidence) noteFailure(err error) {
	if kindOfFailure(err) >= kindOfFailure(e.failure) {
		e.failure = err
	}
}

func (e *evidence) explainExpiry(name string, ttl time.Duration, isClosed bool) error {
	if isClosed {
		return about(name, because(ErrLost, errors.New("the lease was not renewed, because the client is closed")))
	}
	text, unavailable := "the lease could not be renewed in time", false
	if e.paused >= ttl/5 {
		text += fmt.Sprintf("; this process did not run for %.1f s or longer", e.paused.Seconds())
	}
	// A long pause makes any request overdue.
	if kind := kindOfFailure(e.failure); e.failure != nil && (kind == failedWithAnswer || e.paused < ttl/2) {
		text += "; " + [...]string{"no connection: ", "no connection or no quorum: ", ""}[kind] +
			strings.TrimPrefix(e.failure.Error(), "lockd: ")
		unavailable = isOutage(e.failure)
	}
	return &LockError{Name: name, Unavailable: unavailable, err: because(ErrLost, errors.New(text))}
}

func endedEarly(answer error) error {
	return because(ErrLost, fmt.Errorf("the cluster ended the grant early: %w", answer))
}
