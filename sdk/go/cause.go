// SPDX-License-Identifier: Apache-2.0

//go:build go1.20

package lockd

import "context"

// Cause returns why a context of this package, or one derived from it, was cancelled: ErrRecalled, ErrRevoked, an
// error that matches ErrLost, ErrReleased, ErrClosed, or the cause of the caller's context. It returns nil until then.
// It is context.Cause, but is also available in Go 1.19.
func Cause(ctx context.Context) error { return context.Cause(ctx) }

func withCancelCause(parent context.Context) (context.Context, func(error)) {
	return context.WithCancelCause(parent)
}
