// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"errors"
	"fmt"
	"net/http"
)

// accept records that lockd-web has accepted the credentials of the route's request.
func (r *reloader) accept(t *route) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if used := t.credentials; used != nil && (r.accepted == nil || used.tokenNumber >= r.accepted.tokenNumber) {
		if r.accepted != nil && r.accepted.bearerToken != used.bearerToken {
			r.earlier = r.accepted
		}
		if r.accepted = used; used.tokenNumber >= r.refusedNumber {
			r.refusedNumber = 0
		}
		r.hasAuthenticated.Store(true)
	}
}

func (c *Client) noteAnswer(t *route) {
	t.gateway.hasAnswered.Store(true)
	c.reloader.accept(t)
}

// refusesToken recognizes a response that another token may avoid. A proxy refuses a long one with 400 or 431.
func refusesToken(err error) bool {
	var e *Error
	return errors.As(err, &e) && (e.HTTPStatus == 401 || e.HTTPStatus == 403 && (e.Status == "" || e.Status == "MISUSE") ||
		proxyStatus(err) == 400 || proxyStatus(err) == 431)
}

// sendWithFallback uses the previous token while the latest is refused, unless the request is new.
func (r *reloader) sendWithFallback(t *route, latest *credentials, attempt sendFunc) (reply *http.Response, err error) {
	for t.credentials = nil; ; {
		used := r.choose(latest, t)
		if used == t.credentials {
			return nil, err
		}
		t.credentials = used
		// The lines of a refused batch are sent singly, which shows whether the token is the cause.
		if reply, err = attempt(used.bearerToken); err != nil || isSuccess(reply.StatusCode) ||
			t.isBatch && reply.StatusCode != http.StatusUnauthorized {
			return reply, err
		}
		if err = readFailure(reply); !refusesToken(err) {
			return nil, err
		} else if r.noteRefusal(used, latest, t.gateway) {
			r.client.warn(fmt.Errorf("lockd: %s refuses the new token: %w; the previous token stays in use", t, err))
		}
	}
}

func (r *reloader) choose(latest *credentials, t *route) *credentials {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	previous := r.accepted
	if previous != nil && previous.bearerToken == latest.bearerToken {
		previous = r.earlier
	}
	if !t.isNew && previous != nil && r.refusedNumber >= latest.tokenNumber && now() >= t.gateway.nextFallback {
		if now() < r.nextTrial {
			return previous
		}
		r.nextTrial = now() + reloadInterval
	}
	return latest
}

// noteRefusal reports whether this is the first refusal of a token that no gateway has accepted, unlike an earlier one.
func (r *reloader) noteRefusal(used, latest *credentials, g *gateway) (isFirst bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if used != latest {
		g.nextFallback = now() + reloadInterval
	} else if r.nextTrial = now() + reloadInterval; used.tokenNumber > r.refusedNumber {
		r.refusedNumber, isFirst = used.tokenNumber, r.accepted != nil && r.accepted.bearerToken != used.bearerToken
	}
	return isFirst
}
