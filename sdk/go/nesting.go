// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"context"
	"fmt"
)

// A sharedScope is a value in the context of a shared lock or a semaphore. A nested request for the same lock succeeds
// until another request queues between the two, so tests rarely reveal it.
type sharedScope struct {
	lease *Lease
	outer *sharedScope
}

type sharedScopeKey struct{}

func sharedScopeOf(ctx context.Context) *sharedScope {
	scope, _ := ctx.Value(sharedScopeKey{}).(*sharedScope)
	return scope
}

// warnOfNesting warns once for each client.
func (c *Client) warnOfNesting(ctx context.Context, name string, o Options) {
	innermost := sharedScopeOf(ctx)
	if innermost == nil || o.Wait < 0 || c.hasWarnedOfNesting.Load() {
		return
	}
	names := []string{name}
	if o.MoreNames != nil {
		names = append(names, *o.MoreNames...)
	}
	for scope := innermost; scope != nil; scope = scope.outer {
		if scope.lease.client != c || !scope.lease.Valid() {
			continue
		}
		held := scope.lease.Tokens()
		for _, wanted := range names {
			if held[wanted] != 0 && !c.hasWarnedOfNesting.Swap(true) {
				c.warn(about(wanted, fmt.Errorf("lockd: the caller already holds %q, so this nested request can "+
					"deadlock as soon as another request waits; pass the lease to the inner code instead", wanted)))
			}
		}
	}
}
