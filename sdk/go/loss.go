// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"errors"
	"fmt"
	"strings"
)

// The ranks of failures, with the most specific last.
const (
	rankNoConnection = iota
	rankUnclear      // silence, which is also how a gateway waits for the cluster, or a proxy's refusal
	rankOutage       // as reported by lockd-web
	rankRefusal      // by lockd-web, or of a certificate
)

func rankOf(err error) int {
	switch {
	case isAtLimit(err) || isMisconfiguration(err) && proxyStatus(err) == 0:
		return rankRefusal
	case statusOf(err) != "":
		return rankOutage
	case errors.Is(err, errNoResponse) || isMisconfiguration(err):
		return rankUnclear
	}
	return rankNoConnection
}

// explainExpiry requires the lease's mutex.
func (l *Lease) explainExpiry() error {
	if l.renewal.Err() != nil {
		return about(l.name, because(ErrLost, errors.New("the lease was not renewed, because the client is closed")))
	}
	text, unavailable := "the lease could not be renewed in time", false
	paused := l.client.scheduler.pausedSoFar() - l.pausedBefore
	if paused >= l.ttl/5 {
		text += fmt.Sprintf("; this process did not run for %.1f s or longer", paused.Seconds())
	}
	// A long pause makes any request overdue.
	if isAnswer := statusOf(l.failure) != ""; l.failure != nil && (isAnswer || paused < l.ttl/2) {
		if text += "; "; errors.Is(l.failure, errNoResponse) {
			text += "no connection or no quorum: "
		} else if !isAnswer {
			text += "no connection: "
		}
		text, unavailable = text+strings.TrimPrefix(l.failure.Error(), "lockd: "), isOutage(l.failure)
	}
	return &LockError{Name: l.name, Unavailable: unavailable, err: because(ErrLost, errors.New(text))}
}

func endedEarly(answer error) error {
	return because(ErrLost, fmt.Errorf("the cluster ended the grant early: %w", answer))
}
