// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"
)

const (
	listEntriesMax = 1000
	listBytesMax   = 128<<10 - len(`{"leases":[]}`)
	longList       = 100         // the copies of a longer list are expensive for a busy gateway
	singlyTime     = time.Minute // after a list has been refused
)

func (c *Client) usesLists() bool { return int64(now()) >= c.singlyUntil.Load() }

// startRenewals splits the leases into requests. Renewals continue after a lock counts as lost. If the lease has
// survived, the next holder then does not start while this one is still stopping.
func (c *Client) startRenewals(leases []*Lease) {
	for len(leases) > 0 {
		count, entries := 0, []byte(nil)
		for ; count < len(leases) && count < listEntriesMax && c.usesLists(); count++ {
			extended := request{fields: leases[count].fields()}.appendBody(append(entries, ','))
			if len(extended) > listBytesMax {
				break
			}
			entries = extended
		}
		if count > 1 {
			go c.renewList(leases[:count], json.RawMessage("["+string(entries[1:])+"]"))
		} else {
			count = 1
			go leases[0].renewAlone()
		}
		leases = leases[count:]
	}
}

func keepAlive(body fields, leases ...*Lease) request {
	r := request{path: pathRenew, fields: body, leases: leases, hedgeDelay: maxHedgeDelay, persistent: true,
		single: len(leases) > 1}
	for _, l := range leases {
		r.hedgeDelay = shorter(r.hedgeDelay, hedgeDelayFor(l.ttl))
	}
	r.maxBackoff = r.hedgeDelay / 4
	// A gateway can refuse the user by mistake, so only the cluster's verdict on the lease ends the attempts.
	r.isFinal = func(e *Error) bool {
		return e.HTTPStatus == http.StatusConflict || len(leases) > 1 && e.HTTPStatus == http.StatusBadRequest
	}
	return r
}

func (l *Lease) renewAlone() {
	body := l.fields()
	body["keep_alive"] = true // safe because this package never shortens a TTL
	if err := l.renew(l.renewal, keepAlive(body, l)); err == nil {
		l.noteRenewed()
	} else if !errors.Is(err, ErrLost) && l.renewal.Err() == nil {
		l.plan(now())
	}
}

func (c *Client) renewList(leases []*Lease, entries json.RawMessage) {
	// The context outlasts the call, like that of a single lease, so that an overtaken attempt keeps its connection.
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	defer close(ended)
	go func() {
		for _, l := range leases {
			select {
			case <-l.renewal.Done():
			case <-ended:
				return
			}
		}
		cancel()
	}()
	paused := c.scheduler.pausedSoFar()
	r, err := c.call(ctx, keepAlive(fields{"leases": entries}, leases...))
	if err != nil && ctx.Err() == nil {
		c.singlyUntil.Store(int64(now() + singlyTime))
	}
	var unanswered []*Lease
	for i, l := range leases {
		switch {
		case err != nil || r.LeasesMs[i] == 0:
			go l.renewAlone()
		case r.LeasesMs[i] > 0:
			l.extend(response{sent: r.sent, LeaseMs: r.LeasesMs[i], TTLMs: l.ttl.Milliseconds()}, paused)
			l.noteRenewed()
		case l.renewal.Err() == nil:
			unanswered = append(unanswered, l)
		}
	}
	if unanswered != nil && sleepUntil(ctx, r.sent+minBackoff) {
		c.startRenewals(unanswered)
	}
}

// refusesLists recognizes a proxy that may still pass single renewals.
func refusesLists(err error) bool {
	status := proxyStatus(err)
	return status >= 400 && status <= 500 && status != 401 && status != 404 && status != 408 && status != 429
}

func (l *Lease) noteRenewed() {
	if now() > l.lateFrom {
		l.client.admission.noteLateRenewal()
	} else {
		l.client.keepSpare(l.ttl)
	}
	l.plan(0)
}

// endsWithin reports whether a lease of the renewal is still valid, but for less than this many hedge delays.
func (r request) endsWithin(delays time.Duration) bool {
	at := now()
	for _, l := range r.leases {
		if left := l.validUntil() - at; r.persistent && left > 0 && left < delays*r.hedgeDelay {
			return true
		}
	}
	return false
}
