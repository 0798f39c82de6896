// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

var errRefused = errors.New("the batch was refused")

// A batch is one HTTP request that carries several attempts.
type batch struct {
	batcher  *batcher
	attempts []*attempt
	body     []byte
	number   int64 // in the order of sending

	opened       chan struct{} // closed when the batch has been acknowledged
	answered     chan struct{} // closed at its first answer
	acknowledged atomic.Bool
	progress     atomic.Int64 // when the batch was sent, or the latest line of its response arrived
}

// send ends every attempt, or sends it as a single request.
func (b *batch) send() {
	ctx, cancel := context.WithTimeout(context.Background(), shortPoll+attemptTimeout)
	defer cancel()
	defer time.AfterFunc(windowTime, func() {
		for b.isAwaited() && sleepUntil(ctx, now()+windowTime) {
		}
		cancel()
	}).Stop()

	answers, err := b.batcher.open(ctx, pathBatch, b.body, b.attempts)
	b.batcher.noteOutcome(b, err)
	b.acknowledged.Store(err == nil)
	switch {
	case err == nil:
		close(b.opened)
		err = b.receive(answers)
		answers.close()
	case errors.Is(err, errRefused):
		for _, a := range b.attempts {
			go a.sendAfterRefusal()
		}
		return
	}
	for _, a := range b.attempts {
		a.end(response{}, err)
	}
	if client := b.batcher.client; client.background.Err() != nil {
		client.gateways.closeIdleConnections()
	}
}

func (b *batch) isAwaited() bool {
	for _, a := range b.attempts {
		if !a.ended.Load() && a.ctx.Err() == nil {
			return true
		}
	}
	return false
}

// onlyWaits reports whether every attempt is an acquire that may wait for its lock.
func (b *batch) onlyWaits() bool {
	for _, a := range b.attempts {
		if a.request.wait == 0 {
			return false
		}
	}
	return true
}

// receive returns the error for any attempt that is left unanswered.
func (b *batch) receive(answers answerStream) error {
	acknowledged := b.noteProgress()
	b.batcher.acknowledged.Store(acknowledged)
	for unanswered := len(b.attempts); ; unanswered-- {
		answer := struct {
			Index  int `json:"index"`
			Status int `json:"status"`
			Body   struct {
				response
				Error *Error `json:"error"`
			} `json:"body"`
		}{Index: -1}
		if err := answers.next(&answer); err != nil {
			return err
		}
		if answer.Index < 0 || answer.Index >= len(b.attempts) {
			return errMalformed
		}
		at := b.noteProgress()
		if len(b.attempts) > 2 {
			b.batcher.busyUntil.Store(at + int64(commitWait))
		}
		a := b.attempts[answer.Index]
		answer.Body.leftNoConnection = unanswered > 1
		if isSuccess(answer.Status) {
			a.end(answer.Body.response, nil)
		} else {
			a.end(response{}, responseError(answer.Status, answer.Body.Error))
		}
		if unanswered == len(b.attempts) {
			b.batcher.commitsQuickly.Store(at-acknowledged < int64(commitWait))
			close(b.answered)
		}
	}
}

func (b *batch) noteProgress() int64 {
	at := int64(now())
	b.progress.Store(at)
	b.batcher.target.gateway.forHolders.answered.Store(at)
	return at
}

// An answerStream is the response to a batch.
type answerStream struct {
	body  io.Closer
	lines *bufio.Scanner
}

func (s answerStream) close() { _ = s.body.Close() }

func (s answerStream) next(document any) error {
	switch read := s.lines.Scan(); {
	case read && json.Unmarshal(s.lines.Bytes(), document) == nil:
		return nil
	case s.lines.Err() != nil:
		return s.lines.Err()
	}
	return errMalformed
}

// open sends a batch or a probe, and waits for the acknowledgement.
func (b *batcher) open(ctx context.Context, path string, body []byte, lines []*attempt) (answerStream, error) {
	route := b.target.route(pathBatch)
	for _, a := range lines {
		route.isNew = route.isNew || a.request.isNew
	}
	reply, err := b.client.roundTrip(ctx, route, path, "application/jsonl", body)
	if err == nil && reply.StatusCode != http.StatusOK {
		err = readFailure(reply)
	}
	if reply != nil && reply.StatusCode == http.StatusNotFound && lines != nil {
		return answerStream{}, responseError(reply.StatusCode, nil) // the probe found the route; it may return
	} else if e := (*Error)(nil); errors.As(err, &e) && isClientError(e) {
		return answerStream{}, errRefused // also after status 401, because each line can then use its own token
	} else if err != nil {
		return answerStream{}, err
	}
	answers := answerStream{reply.Body, bufio.NewScanner(reply.Body)}
	acknowledgement := struct {
		Accepted int `json:"accepted"`
	}{-1}
	if err = answers.next(&acknowledgement); err == nil && acknowledgement.Accepted != len(lines) {
		err = errMalformed
	}
	if err != nil {
		answers.close()
	} else {
		b.client.noteAnswer(route)
	}
	return answers, err
}
