// SPDX-License-Identifier: Apache-2.0

package tests

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"lockd"
)

// A busy machine cannot make such a lease expire.
var long = &lockd.Options{TTL: time.Hour}

func setting(t *testing.T, name string) string {
	if os.Getenv(name) == "" {
		t.Fatalf("%s is not set; run tests/sdk/go.sh", name)
	}
	return os.Getenv(name)
}

func realConfig(t *testing.T) lockd.Config {
	t.Parallel()
	return lockd.Config{Gateways: strings.Split(setting(t, "LOCKD_GATEWAYS"), ","),
		BearerToken: setting(t, "LOCKD_BEARER_TOKEN")}
}

func realClient(t *testing.T) *lockd.Client { return newClient(t, realConfig(t)) }

func TestLargestRequest(t *testing.T) {
	client := realClient(t)
	const day = 24 * time.Hour
	const longest = 31*day - time.Millisecond
	name, value := strings.Repeat("𝄞+%& \"\\<é\u2028", 32), strings.Repeat("<", 4096)
	expectEqual(t, len(name), 512)
	lease := acquire(t, client, name, &lockd.Options{TTL: day, Wait: 365 * day, Value: value,
		Label: strings.Repeat("é", 128), Margin: day / 2, LockDelay: longest, MaxHold: longest,
		FailInCooldown: true})
	for _, next := range []string{"", strings.Repeat("𝄞", 1024), "last"} {
		leader, err := client.Leader(background, name)
		expectError(t, err, nil)
		expectEqual(t, []any{leader.Token, leader.Value, leader.Owner}, []any{lease.Token(), value, "service"})
		value = next
		expectError(t, lease.SetValue(background, value), nil)
	}
	expectEqual(t, expectResponse(t, lease.SetValue(background, "a\nb"), 400).Field, "value")

	expectEqual(t, lease.ReleaseWithCooldown(longest+1) != nil && lease.Valid(), true)
	expectError(t, lease.ReleaseWithCooldown(longest), nil)
	expectError(t, lease.Release(), nil)
	expectError(t, lockd.Cause(lease.Context()), lockd.ErrReleased)
	leader, err := client.Leader(background, name)
	expectEqual(t, []any{leader, err}, []any{nil, nil})
	_, err = client.Acquire(background, name, &lockd.Options{FailInCooldown: true})
	expectError(t, err, lockd.ErrHeld)
}

func TestRefusalsNameTheField(t *testing.T) {
	client := realClient(t)
	for field, options := range map[string]lockd.Options{
		"ttl_ms": {TTL: time.Nanosecond}, "delay_ms": {LockDelay: -time.Second}, "label": {Label: "\n"},
	} {
		expectEqual(t, expectResponse(t, client.Lead(background, "refused", &options, nil), 400).Field, field)
	}
	expectResponse(t, client.Observe(background, "", nil), 400)
}

func TestMaxHoldRecalls(t *testing.T) {
	client := realClient(t)
	expectError(t, client.WithLock(background, "recalled", &lockd.Options{MaxHold: time.Millisecond},
		func(ctx context.Context, _ *lockd.Lease) error {
			_, err := client.TryAcquire(background, "recalled", nil)
			expectError(t, err, lockd.ErrHeld)
			<-ctx.Done()
			expectError(t, lockd.Cause(ctx), lockd.ErrRecalled)
			return nil
		}), nil)
}

func TestOneClientServesManyGoroutines(t *testing.T) {
	client := realClient(t)
	var group sync.WaitGroup
	holder := make(chan bool, 1)
	for i := 0; i < 40; i++ {
		group.Add(1)
		go func() {
			defer group.Done()
			err := client.WithLock(background, "busy", long, func(ctx context.Context, lease *lockd.Lease) error {
				select {
				case holder <- true:
					defer func() { <-holder }()
					return lease.SetValue(ctx, "working")
				default:
					return errors.New("two goroutines hold the lock")
				}
			})
			if err != nil {
				t.Error(err)
			}
		}()
	}
	group.Wait()
}

func TestCertificates(t *testing.T) {
	t.Parallel()
	directory := setting(t, "TEST_CERTIFICATES")
	authority, err := os.ReadFile(directory + "/ca.crt")
	expectError(t, err, nil)
	certificate, err := tls.LoadX509KeyPair(directory+"/user.crt", directory+"/user.key")
	expectError(t, err, nil)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	connect := func(config *tls.Config) *lockd.Client {
		return newClient(t, lockd.Config{Gateways: []string{setting(t, "TEST_HTTPS_GATEWAY")}, TLS: config})
	}

	err = connect(nil).Lead(background, "tls", nil, nil)
	expectEqual(t, errors.As(err, &x509.UnknownAuthorityError{}), true)
	expectEqual(t, strings.Contains(err.Error(), "; set CAFile"), true)
	expectResponse(t, connect(&tls.Config{RootCAs: roots}).Lead(background, "tls", nil, nil), 401)
	client := connect(&tls.Config{RootCAs: roots, Certificates: []tls.Certificate{certificate}})
	acquire(t, client, "tls", long)
	leader, err := client.Leader(background, "tls")
	expectError(t, err, nil)
	expectEqual(t, leader.Owner, "certified")
}
