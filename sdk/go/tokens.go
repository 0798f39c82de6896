// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"fmt"
	"net/http"
)

// accept records that lockd-web has accepted the credentials of the route's request.
func (r *reloader) accept(t *route) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if t.credentials != nil && t.credentials.tokenNumber >= r.acceptedNumber {
		r.accepted, r.acceptedNumber = t.credentials, t.credentials.tokenNumber
		r.hasAuthenticated.Store(true)
	}
}

func (c *Client) noteAnswer(t *route) {
	t.gateway.hasAnswered.Store(true)
	c.reloader.accept(t)
}

// sendWithFallback uses the last accepted token while the latest gets status 401, unless the request is new.
func (r *reloader) sendWithFallback(t *route, latest *credentials, attempt sendFunc) (reply *http.Response, err error) {
	for t.credentials = nil; ; {
		used := r.choose(latest, t.isNew)
		if used == t.credentials {
			return nil, err
		}
		t.credentials = used
		if reply, err = attempt(used.bearerToken); err != nil || reply.StatusCode != http.StatusUnauthorized {
			return reply, err
		}
		if err = readFailure(reply); r.noteRefusal(used) {
			r.client.warn(fmt.Errorf("lockd: %s refuses the new token: %w; the previous token stays in use", t, err))
		}
	}
}

func (r *reloader) choose(latest *credentials, isNew bool) *credentials {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if !isNew && r.accepted != nil && r.acceptedNumber < r.refusedNumber && r.refusedNumber >= latest.tokenNumber {
		if now() < r.nextTrial {
			return r.accepted
		}
		r.nextTrial = now() + reloadInterval
	}
	return latest
}

// noteRefusal reports whether this is the first refusal of a token that is newer than the accepted one.
func (r *reloader) noteRefusal(used *credentials) (isFirst bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.accepted == nil || r.accepted.bearerToken == used.bearerToken {
		r.accepted = nil
	} else if used.tokenNumber > r.acceptedNumber && used.tokenNumber > r.refusedNumber {
		r.refusedNumber, isFirst = used.tokenNumber, true
	}
	r.nextTrial = now() + reloadInterval
	return isFirst
}
