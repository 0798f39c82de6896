// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"time"
)

const (
	readTimeout = 10 * time.Second
	// lockd-web starts a stream within a second, and then writes at least every 5.5 s.
	streamStartTimeout = 2 * time.Second
	streamIdleTimeout  = 7 * time.Second
)

var errIsolated = errors.New("the gateway cannot reach the cluster")

// Leader describes the holder of a lock.
type Leader struct {
	// Token is the holder's fencing token.
	Token uint64 `json:"token,string"`
	// Value is the value that the holder has published.
	Value string `json:"value"`
	// Owner and Host are the holder's user and host, as recorded by the cluster.
	Owner string `json:"owner"`
	Host  string `json:"host"`
}

// Leader returns the current holder of the lock, or nil if there is none. It fails with ErrUnavailable if no gateway
// serves the request within 10 s.
func (c *Client) Leader(ctx context.Context, name string) (*Leader, error) {
	ctx, cancel := c.untilClosed(ctx)
	defer cancel()
	limited, cancelLimited := context.WithTimeout(ctx, readTimeout)
	defer cancelLimited()
	r, err := c.call(limited, request{path: "election", fields: fields{"name": name}, get: true, isNew: true,
		hedgeDelay: maxHedgeDelay, maxBackoff: maxBackoff})
	if err != nil && ctx.Err() != nil {
		return nil, interruption(ctx)
	}
	return r.Leader, err
}

// Observe calls onChange with the current holder of the lock, and then with each change of the holder or its value. The
// argument is nil while there is no holder. After an outage, Observe resumes through any gateway; if the cluster no
// longer has the missed changes, it continues with the current state.
//
// Observe returns when ctx ends or the request cannot succeed, always with an error.
func (c *Client) Observe(ctx context.Context, name string, onChange func(leader *Leader)) error {
	ctx, cancel := c.untilClosed(ctx)
	defer cancel()
	r := request{path: "observe", fields: fields{"name": name}, get: true, maxBackoff: maxBackoff, isLongRunning: true,
		isNew: true}
	if err := r.validate(); err != nil {
		return err
	}
	o := observer{client: c, request: r, onChange: onChange, failures: failures{client: c, request: r}}
	for t := c.gateways.first(); ; t = c.gateways.after(t) {
		used := c.reloader.current.Load()
		err := o.follow(ctx, t)
		if ctx.Err() != nil {
			return interruption(ctx)
		}
		if r.ends(err) {
			return r.describe(t, err)
		}
		if c.reloader.current.Load() != used {
			continue // a stream ends with its credentials
		}
		if o.failures.add(t, err); o.failures.arePermanent() {
			return o.failures.cause()
		}
		sleepUntil(ctx, now()+o.failures.backoff())
	}
}

type observer struct {
	client   *Client
	request  request // its field "since" is the position in the stream
	onChange func(*Leader)
	failures failures
	last     *Leader // nil: nothing was reported; token 0: no holder
}

// follow reads the server-sent events of one gateway until the stream fails.
func (o *observer) follow(parent context.Context, t target) (err error) {
	ctx, cancel := context.WithCancel(parent)
	defer cancel()
	watchdog := time.AfterFunc(streamStartTimeout+shorter(time.Duration(o.failures.count)*time.Second, attemptTimeout),
		cancel)
	defer watchdog.Stop()
	defer func() {
		if errors.Is(err, context.Canceled) {
			err = errNoResponse
		}
	}()
	route := t.route(o.request.path)
	body, err := o.client.open(ctx, route, o.request)
	if err != nil {
		return err
	}
	defer body.Close()

	var id, data string
	lines := bufio.NewScanner(body)
	for lines.Scan() && ctx.Err() == nil {
		watchdog.Stop() // onChange may be slow
		key, value, _ := strings.Cut(lines.Text(), ":")
		switch value = strings.TrimPrefix(value, " "); {
		case key == "id":
			id, o.request.isNew = value, false
			o.client.noteAnswer(route)
		case key == "data":
			data += value
		case key == "" && strings.HasPrefix(value, "unavailable") && len(o.client.gateways.targets()) > 1:
			return errIsolated
		case lines.Text() == ":": // a heartbeat; a resumed stream may have no event for days
			o.failures = failures{client: o.client, request: o.request}
		case lines.Text() == "":
			if err := o.dispatch(id, data); err != nil {
				return err
			}
			id, data = "", ""
		}
		watchdog.Reset(streamIdleTimeout)
	}
	if lines.Err() != nil {
		return lines.Err()
	}
	return io.ErrUnexpectedEOF
}

func (o *observer) dispatch(id, data string) error {
	var change struct {
		Event string `json:"event"`
		Leader
	}
	if data != "" && json.Unmarshal([]byte(data), &change) != nil {
		return errMalformed
	}
	if change.Event == "gap" {
		delete(o.request.fields, "since") // the current state follows, and must not be skipped after a reconnect
	} else if id != "" {
		o.request.fields["since"] = id
	}
	if change.Event != "leader" && change.Event != "vacant" {
		return nil
	}
	o.failures = failures{client: o.client, request: o.request}
	state := Leader{}
	if change.Event == "leader" {
		state = change.Leader
	}
	if o.last != nil && *o.last == state {
		return nil
	}
	o.last = &state
	if change.Event == "leader" {
		o.onChange(&change.Leader)
	} else {
		o.onChange(nil)
	}
	return nil
}
