// SPDX-License-Identifier: Apache-2.0

// The two clients of bench/disturbances. holder: keeps one lock and reports whether it lost it. probe: keeps acquiring
// free locks and reports when they were granted. lockd_disturbed.c must behave in the same way.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"time"

	"go.etcd.io/etcd/clientv3/concurrency"
)

const (
	probeTimeout  = 2 * time.Second
	probePause    = 100 * time.Millisecond
	holderTimeout = 20 * time.Second
)

func printLine(line fields) error {
	return json.NewEncoder(os.Stdout).Encode(line)
}

func hasExpired(session *concurrency.Session) bool {
	select {
	case <-session.Done():
		return true
	default:
		return false
	}
}

func within(timeout time.Duration, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return call(ctx)
}

func (l *load) holder() (fields, error) {
	if err := l.openSessions(1); err != nil {
		return nil, err
	}
	mutex := concurrency.NewMutex(l.sessions[0], l.prefix)
	if err := within(holderTimeout, mutex.Lock); err != nil {
		return nil, err
	}
	if err := printLine(fields{"ready": true}); err != nil {
		return nil, err
	}
	if _, err := io.Copy(io.Discard, os.Stdin); err != nil {
		return nil, err
	}
	lost := hasExpired(l.sessions[0])
	if !lost {
		err := within(holderTimeout, func(ctx context.Context) error {
			reply, err := l.client(0).Txn(ctx).If(mutex.IsOwner()).Commit()
			lost = err == nil && !reply.Succeeded
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return nil, printLine(fields{"lost": lost})
}

// probe uses a new name for each attempt, so that an attempt that timed out cannot block the next one.
func (l *load) probe() (fields, error) {
	if err := l.openSessions(1); err != nil {
		return nil, err
	}
	if err := printLine(fields{"ready": true}); err != nil {
		return nil, err
	}
	grants := []float64{}
	end := time.Now().Add(toDuration(l.seconds))
	for attempt := 0; time.Now().Before(end); attempt++ {
		if !hasExpired(l.sessions[0]) || l.replaceSession(0, probeTimeout) == nil {
			mutex := concurrency.NewMutex(l.sessions[0], fmt.Sprintf("%s/%d", l.prefix, attempt))
			if lockWithin(probeTimeout, mutex) {
				grants = append(grants, monotonicSeconds())
				_ = within(probeTimeout, mutex.Unlock) // A lock that stays held affects no later attempt.
			}
		}
		time.Sleep(probePause)
	}
	return nil, printLine(fields{"grants_s": grants})
}

// lockWithin does not wait for Lock to return, because Lock may clean up after a timeout without any time limit.
func lockWithin(timeout time.Duration, mutex *concurrency.Mutex) bool {
	result := make(chan error, 1)
	go func() { result <- within(timeout, mutex.Lock) }()
	select {
	case err := <-result:
		return err == nil
	case <-time.After(timeout):
		return false
	}
}
