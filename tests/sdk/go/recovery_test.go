// SPDX-License-Identifier: Apache-2.0

package tests

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockd"
)

const (
	granted   = `{"held":true,"token":"1","ttl_ms":3600000,"lease_ms":3600000}`
	renewSoon = `{"held":true,"token":"1","ttl_ms":50,"lease_ms":3600000}`
	recalled  = `{"held":true,"token":"1","ttl_ms":3600000,"lease_ms":3600000,"recalled":true}`
	late      = `{"held":true,"token":"2","ttl_ms":10,"lease_ms":3}`
	queued    = `{"held":false}`
	revoked   = `{"error":{"status":"RECALLED"}}`
	notHolder = `{"error":{"status":"NOT_HOLDER"}}`
	cancelled = `{"error":{"status":"CANCELLED"}}`
	malformed = `?`
)

// A script has the successive answers to each "ACTION NAME". The answer to any further request is `granted`.
type script map[string][]string

func (s script) client(t *testing.T, onError func(error)) *lockd.Client {
	var mutex sync.Mutex
	transport := transportFunc(func(r *http.Request) (*http.Response, error) {
		var body struct{ Name string }
		_ = json.NewDecoder(r.Body).Decode(&body) // a probe has no body
		key, answer, status := path.Base(r.URL.Path)+" "+body.Name, granted, http.StatusOK
		mutex.Lock()
		defer mutex.Unlock()
		if len(s[key]) > 0 {
			answer, s[key] = s[key][0], s[key][1:]
		}
		if answer == late {
			time.Sleep(3 * time.Millisecond)
		} else if strings.Contains(answer, "error") {
			status = http.StatusConflict
		}
		return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(answer))}, nil
	})
	return newClient(t, lockd.Config{OnError: onError,
		WrapTransport: func(http.RoundTripper) http.RoundTripper { return transport }})
}

type writerFunc func(text string)

func (f writerFunc) Write(text []byte) (int, error) {
	f(string(text))
	return len(text), nil
}

// setLog is only for tests that are not parallel.
func setLog(t *testing.T, write writerFunc) {
	log.SetOutput(write)
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
}

func TestRecoveryLogsTheLossOnce(t *testing.T) {
	for title, c := range map[string]struct {
		script      script
		moreNames   []string
		interrupted int // terms
		want        string
	}{
		"revoked leader": {script{"acquire b": {renewSoon}, "renew b": {revoked}}, nil, 1, `"b".*revoked`},
		"lost leader":    {script{"acquire b": {renewSoon}, "renew b": {notHolder}}, nil, 1, `"b".*ended the grant early`},
		"recall":         {script{"acquire b": {recalled}}, nil, 1, ""},
		"recall, loss":   {script{"acquire b": {recalled}, "release b": {notHolder}}, nil, 1, `"b".*ended the grant early`},
		"lost part":      {script{"acquire a": {recalled}, "release a": {notHolder}}, []string{"a"}, 0, `"a".*grant early`},
		"revoked grant":  {script{"acquire b": {revoked}}, nil, 0, `"b".*revoked`},
		"cancelled":      {script{"acquire b": {cancelled}}, nil, 0, `"b".*CANCELLED`},
		"late, queued":   {script{"acquire b": {late, late, queued, queued}}, nil, 0, `"b".*too late`},
		"late, granted":  {script{"acquire b": {late}}, nil, 0, `"b".*too late`},
	} {
		t.Run(title, func(t *testing.T) {
			lines := make(chan string, 100)
			setLog(t, func(line string) { lines <- line })
			if c.script["acquire first"] = []string{malformed}; c.moreNames != nil {
				c.script["acquire b"] = []string{queued, queued}
			}
			client := c.script.client(t, nil)
			expectError(t, acquire(t, client, "first", nil).Release(), nil)
			<-lines // the rate limit applies from here
			terms := 0
			expectError(t, client.Lead(background, "b", &lockd.Options{MoreNames: &c.moreNames},
				func(ctx context.Context, _ *lockd.Lease) error {
					if terms++; terms <= c.interrupted {
						<-ctx.Done()
					}
					return nil
				}), nil)
			client.Close()
			if c.want != "" {
				expectEqual(t, len(lines), 1)
				expectMatch(t, <-lines, c.want)
			}
			expectEqual(t, len(lines), 0)
		})
	}
}

func TestBlockedHookIsBoundedAndStillReceivesALoss(t *testing.T) {
	const limit = 1000
	s := script{"renew a": {revoked}}
	for i := 0; i < limit+50; i++ {
		s[fmt.Sprint("acquire ", i)] = []string{malformed}
	}
	var blocked atomic.Int32
	losses, unblock := make(chan error, 1), make(chan bool)
	defer close(unblock)
	client := s.client(t, func(err error) {
		if errors.Is(err, lockd.ErrLost) {
			losses <- err
		} else {
			blocked.Add(1)
			<-unblock
		}
	})
	results := make(chan error)
	for i := 0; i < limit+50; i++ {
		go func(name string) {
			results <- client.WithLock(background, name, nil, func(context.Context, *lockd.Lease) error { return nil })
		}(fmt.Sprint(i))
	}
	for i := 0; i < limit+50; i++ {
		expectError(t, <-results, nil)
	}
	expectError(t, client.Lead(background, "b", &lockd.Options{MoreNames: &[]string{"a"}},
		func(ctx context.Context, lease *lockd.Lease) error { return lease.SetValue(ctx, "") }), nil)
	loss := <-losses
	expectError(t, loss, lockd.ErrRevoked)
	expectMatch(t, loss.Error(), `"a"`)
	expectEqual(t, blocked.Load() <= limit, true)
}

func TestHookThatHoldsALockDelaysNoRenewal(t *testing.T) {
	var client *lockd.Client
	holding, finished := make(chan struct{}), make(chan struct{})
	defer close(finished)
	var once sync.Once
	client = script{"acquire a": {renewSoon}, "renew a": {malformed, renewSoon, recalled}}.client(t, func(error) {
		once.Do(func() {
			_ = client.WithLock(background, "b", nil, func(context.Context, *lockd.Lease) error {
				close(holding)
				<-finished
				return nil
			})
		})
	})
	expectError(t, client.WithLock(background, "a", nil, func(ctx context.Context, _ *lockd.Lease) error {
		for _, step := range []<-chan struct{}{holding, ctx.Done()} {
			select {
			case <-step:
			case <-time.After(time.Minute):
				return errors.New("the hook has no lock, or the third renewal is missing")
			}
		}
		return nil
	}), nil)
}
