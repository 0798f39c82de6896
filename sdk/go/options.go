// SPDX-License-Identifier: Apache-2.0

package lockd

import (
	"errors"
	"fmt"
	"time"
)

// NoWait is the value of Options.Wait for a request that fails with ErrHeld instead of waiting.
const NoWait time.Duration = -1

const defaultTTL = 10 * time.Second

// Options are the options of a lock request. A nil pointer and zero fields select the defaults.
type Options struct {
	// TTL is how long the lease lasts without a renewal, from 3 s to 24 h. The default is 10 s, or the cluster's
	// minimum if that is higher. The holder learns of a recall or revocation within a fifth of the TTL.
	TTL time.Duration
	// Wait limits the wait for the lock, which then fails with ErrTimeout. The default is no limit. NoWait, or any
	// other negative value, does not wait.
	Wait time.Duration
	// Value is published with the lock, for example the address of a leader.
	Value string
	// Label is shown with the holder. The default names the program, process and host, which lets `lockctl why` find
	// deadlocks.
	Label string
	// Margin is the time that the holder has to stop: the lock counts as lost when less than this remains of the
	// lease. The default is a tenth of the TTL, and the maximum is half of it.
	Margin time.Duration
	// LockDelay keeps the lock unavailable for this time if the lease expires.
	LockDelay time.Duration
	// MaxHold recalls the lock after it has been held for this time.
	MaxHold time.Duration
	// FailInCooldown fails with ErrHeld instead of waiting for the end of a cooldown or lock-delay.
	FailInCooldown bool
	// Shared holds the lock together with other shared holders. They have the same fencing token.
	Shared bool
	// Permits and Of acquire Permits of the Of permits of a semaphore. All of its holders must use the same Of.
	Permits, Of int
	// MoreNames are further locks to hold with the same options, all or none. They are acquired in the same order by
	// every caller, and Wait applies to all of them together. It is a pointer so that Options can be compared with ==.
	MoreNames *[]string
	// OncePer grants the lock at most once in this period, which must be under 31 days. The request fails with
	// ErrSkipped if the lock is held or in a cooldown, so FailInCooldown does not apply, and Wait only gives the
	// gateways more than 5 s to answer. The release starts a cooldown for the rest of the period, which is measured from
	// the grant. The cooldown applies to MoreNames too. OncePer excludes Shared and Permits.
	OncePer time.Duration
}

func (o *Options) orDefaults() Options {
	if o == nil {
		return Options{}
	}
	return *o
}

func (o Options) validate() error {
	switch {
	case o.Margin < 0 || o.Margin > o.expectedTTL()/2:
		return fmt.Errorf("lockd: the margin %v is invalid; use at most half of the TTL", o.Margin)
	case (o.Permits != 0 || o.Of != 0) && (o.Permits < 1 || o.Permits > o.Of):
		return fmt.Errorf("lockd: %d of %d permits is invalid; set both, and Permits from 1 to Of", o.Permits, o.Of)
	case o.Shared && o.Of != 0:
		return errors.New("lockd: a lock cannot be both shared and a semaphore; set either Shared or Permits")
	case o.OncePer < 0 || o.OncePer > maxCooldown:
		return fmt.Errorf("lockd: the period %v is invalid; use 0 to %v", o.OncePer, maxCooldown)
	case o.OncePer > 0 && o.mode() != modeExclusive:
		return errors.New("lockd: OncePer needs an exclusive lock; remove Shared and Permits")
	}
	return nil
}

const modeExclusive = "exclusive"

// mode returns the mode as a grant names it.
func (o Options) mode() string {
	switch {
	case o.Shared:
		return "shared"
	case o.Of > 1:
		return "semaphore"
	}
	return modeExclusive
}

// expectedTTL is the TTL to assume until the cluster has reported it.
func (o Options) expectedTTL() time.Duration {
	if o.TTL > 0 {
		return o.TTL
	}
	return defaultTTL
}

func (o Options) margin(ttl time.Duration) time.Duration {
	if o.Margin > 0 {
		return o.Margin
	}
	return ttl / 10
}

func (o Options) fields(name, id string) fields {
	body := fields{"name": name, "request_id": id, "label": defaultLabel}
	for key, duration := range map[string]time.Duration{"ttl_ms": o.TTL, "delay_ms": o.LockDelay, "hold_ms": o.MaxHold} {
		if duration != 0 {
			body[key] = milliseconds(duration)
		}
	}
	for key, text := range map[string]string{"value": o.Value, "label": o.Label} {
		if text != "" {
			body[key] = text
		}
	}
	if o.FailInCooldown {
		body["unless_cooldown"] = true
	}
	if o.Shared {
		body["shared"] = true
	} else if o.Of > 1 {
		body["permits"], body["of"] = o.Permits, o.Of
	}
	return body
}
