// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"errors"
	"math"
)

// NewFakeLease returns a lease for unit tests, which needs no client and protects nothing. Its context is derived from
// ctx. The function `signal` cancels that context with a cause such as ErrRecalled, and also ends the lease if the
// cause matches ErrLost. The zero Lease behaves like a fake one with an empty name and token 0.
func NewFakeLease(ctx context.Context, name string, token uint64) (lease *Lease, signal func(cause error)) {
	l := &Lease{name: name, token: token}
	l.begin(ctx, math.MaxInt64)
	return l, func(cause error) {
		if errors.Is(cause, ErrLost) {
			l.endWith(cause)
		} else {
			l.cancel(cause)
		}
	}
}

// begun makes the zero Lease usable.
func (l *Lease) begun() *Lease {
	l.begin(context.Background(), math.MaxInt64)
	return l
}
