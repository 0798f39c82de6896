// SPDX-License-Identifier: Apache-2.0

//go:build !go1.20

package lockd

import (
	"context"
	"sync"
)

// Cause returns why a context of this package, or one derived from it, was cancelled: ErrRecalled, ErrRevoked, an
// error that matches ErrLost, ErrReleased, ErrClosed, or the error of the caller's context. It returns nil until then.
// From Go 1.20 on, it is context.Cause.
func Cause(ctx context.Context) error {
	err := ctx.Err()
	if err != context.Canceled {
		return err
	}
	for record := causeIn(ctx); record != nil; record = record.parent {
		record.mutex.Lock()
		cause := record.cause
		record.mutex.Unlock()
		if cause != nil {
			return cause
		}
	}
	return err
}

type causeKey struct{}

type causeRecord struct {
	parent *causeRecord
	mutex  sync.Mutex
	cause  error
}

func causeIn(ctx context.Context) *causeRecord {
	record, _ := ctx.Value(causeKey{}).(*causeRecord)
	return record
}

func withCancelCause(parent context.Context) (context.Context, func(error)) {
	record := &causeRecord{parent: causeIn(parent)}
	ctx, cancel := context.WithCancel(context.WithValue(parent, causeKey{}, record))
	return ctx, func(cause error) {
		inherited := Cause(ctx)
		record.mutex.Lock()
		if record.cause == nil {
			if record.cause = inherited; inherited == nil {
				record.cause = cause
			}
		}
		record.mutex.Unlock()
		cancel()
	}
}
