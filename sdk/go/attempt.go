// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// An attempt is one copy of a request, which goes to one target, alone or in a batch.
type attempt struct {
	client  *Client
	ctx     context.Context
	request request
	*route
	sent time.Duration // for a batch, when the attempt was queued

	batcher *batcher              // nil if the request cannot be batched
	line    []byte                // nil unless the batcher has taken the attempt
	batch   atomic.Pointer[batch] // nil until the batcher has sent it

	results  chan<- *attempt // receives the attempt when it has ended
	ended    atomic.Bool
	response response
	err      error
}

// startSingle requires a slot of the window.
func (a *attempt) startSingle(w *window) {
	if a.batcher != nil {
		a.batcher.load.Add(a.request.load())
	}
	go a.sendSingle(w.leaveAfter(w.stay(windowTime)))
}

func (a *attempt) sendSingle(leaveWindow func()) {
	ctx, cancel := context.WithTimeout(a.ctx, a.request.wait+attemptTimeout)
	defer cancel()
	if a.request.outlastsCall() {
		leaveWindow = a.leaveWithCall(leaveWindow, cancel)
	}
	var result response
	body, err := a.client.open(ctx, a.route, a.request)
	if err == nil {
		err = decode(body, &result)
		_ = body.Close()
	}
	if a.batcher != nil {
		a.batcher.noteSingle(err)
	}
	leaveWindow()
	a.end(result, err)
}

// leaveWithCall makes a request leave its window as soon as another copy has been answered. The copies that a load
// balancer has sent to a hung gateway would otherwise delay all others. A copy that has no connection yet is dropped.
func (a *attempt) leaveWithCall(leaveWindow, cancel func()) func() {
	ended := make(chan struct{})
	go func() {
		select {
		case <-ended:
		case <-a.callEnded:
			if a.waitedUntil.Load() == int64(never) {
				cancel()
			}
		}
		leaveWindow()
	}()
	return func() { close(ended) }
}

func (a *attempt) sendAfterRefusal() {
	w := a.client.windowFor(a.request)
	select {
	case w.slots <- struct{}{}:
		a.sendSingle(w.leaveAfter(w.stay(windowTime)))
	case <-a.callEnded:
		a.end(response{}, context.Canceled)
	}
}

// end passes the first result to the call. It never blocks, because the other attempts of a batch would wait.
func (a *attempt) end(result response, err error) {
	if a.ended.Swap(true) {
		return
	}
	if a.batcher != nil {
		a.batcher.load.Add(-a.request.load())
	}
	if err == nil && !result.answers(a.request) {
		err = errMalformed
	} else if errors.Is(err, context.DeadlineExceeded) {
		err = errNoResponse
	}
	result.sent = longer(a.sent, time.Duration(a.connected.Load()))
	a.response, a.err = result, err
	select {
	case a.results <- a:
	default:
		go func() {
			select {
			case a.results <- a:
			case <-a.callEnded:
			}
		}()
	}
}

// progress returns when the target last showed that it is working toward the answer.
func (a *attempt) progress() time.Duration {
	if b := a.batch.Load(); b != nil {
		return time.Duration(b.progress.Load())
	}
	if a.line != nil {
		return longer(a.sent, time.Duration(a.batcher.acknowledged.Load()))
	}
	return longer(a.sent, shorter(time.Duration(a.waitedUntil.Load()), time.Duration(a.answered.Load())))
}

func (a *attempt) wasAcknowledged() bool {
	b := a.batch.Load()
	return b != nil && b.acknowledged.Load()
}

// isBacklogged reports whether the attempt waits behind other requests, so that an early copy would only add load.
func (a *attempt) isBacklogged() bool {
	return a.line != nil && a.batch.Load() == nil || a.wasAcknowledged() && a.batcher.load.Load() > backlogLoad
}
