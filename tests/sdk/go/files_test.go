// SPDX-License-Identifier: Apache-2.0

package tests

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"lockd"
)

func write(t *testing.T, path, text string) string {
	expectError(t, os.WriteFile(path+".new", []byte(text), 0o600), nil)
	expectError(t, os.Rename(path+".new", path), nil)
	return path
}

func eventually(t *testing.T, condition func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !condition(); time.Sleep(100 * time.Millisecond) {
		expectEqual(t, time.Now().Before(end), true)
	}
}

func TestUnusableFilesFailAtOnce(t *testing.T) {
	directory := setting(t, "TEST_CERTIFICATES")
	cert, key := directory+"/user.crt", directory+"/user.key"
	for pattern, config := range map[string]lockd.Config{
		"missing.*check the path": {BearerTokenFile: directory + "/missing"},
		"is a directory":          {BearerTokenFile: directory},
		"exceeds 4 MiB":           {BearerTokenFile: write(t, t.TempDir()+"/token", strings.Repeat("a", 5<<20))},
		"as PEM":                  {CAFile: key},
		"does not match":          {CertFile: cert, KeyFile: directory + "/node.key"},
		"set both":                {CertFile: cert},
		"excludes BearerToken":    {BearerTokenFile: "a", BearerToken: "b"},
		"excludes TLS.RootCAs":    {CAFile: cert, TLS: &tls.Config{RootCAs: x509.NewCertPool()}},
		"excludes a client":       {CertFile: cert, KeyFile: key, TLS: &tls.Config{Certificates: []tls.Certificate{{}}}},
	} {
		_, err := lockd.New(config)
		expectMatch(t, fmt.Sprint(err), pattern)
	}
}

// The test is not parallel, because it inspects all goroutines.
func TestNewCALeavesNothingBehind(t *testing.T) {
	var open atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, granted)
	}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		open.Add(map[http.ConnState]int32{http.StateNew: 1, http.StateClosed: -1}[state])
	}
	server.StartTLS()
	defer server.Close()
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	path := t.TempDir() + "/ca"
	expectError(t, os.Symlink(setting(t, "TEST_CERTIFICATES")+"/ca.crt", path), nil)
	client := newClient(t, lockd.Config{Gateways: []string{server.URL}, CAFile: path})
	_, err := client.Leader(background, "a")
	expectEqual(t, errors.As(err, &x509.UnknownAuthorityError{}), true)
	expectLock(t, err, "a", false, false)

	write(t, path, ca)
	lease := acquire(t, client, "a", long)
	changed := time.Now()
	write(t, path, ca+ca)
	polls := 0
	eventually(t, func() bool { polls++; return open.Load() == 0 })
	expectEqual(t, time.Since(changed) > 10*time.Second, true) // connections are replaced gradually
	expectEqual(t, polls < 280, true)                          // the idle timeout takes 300
	isReading := func() bool {
		stacks := make([]byte, 1<<20)
		return strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "(*reloader).run")
	}
	expectEqual(t, isReading(), true)
	expectError(t, lease.Release(), nil)
	eventually(t, func() bool { return !isReading() })
}

func TestSlowReadFailsNoCall(t *testing.T) {
	config := realConfig(t)
	token, path := config.BearerToken, write(t, t.TempDir()+"/token", "expired")
	var failures atomic.Int32
	config.BearerToken, config.BearerTokenFile = "", path
	config.OnError = func(error) {
		if failures.Add(1) == 5 {
			_ = os.WriteFile(path, []byte(token), 0) // ends the read
		}
	}
	client := newClient(t, config)
	expectError(t, os.Remove(path), nil)
	expectError(t, syscall.Mkfifo(path, 0o600), nil)
	expectError(t, client.WithLock(background, "slow", long, func(context.Context, *lockd.Lease) error { return nil }), nil)
}

func TestTableOfTokenFiles(t *testing.T) {
	t.Parallel()
	digest := func(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) } // messages are cut
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprintf(w, `{"error":{"status":"MISUSE","message":%q}}`, digest(r.Header.Get("Authorization")))
	}))
	defer server.Close()
	table, err := os.ReadFile(setting(t, "TEST_TOKEN_FILES"))
	expectError(t, err, nil)
	for _, row := range strings.Split(strings.TrimSpace(string(table)), "\n") {
		if strings.HasPrefix(row, "#") {
			continue
		}
		columns := strings.Split(strings.ReplaceAll(row, "*", strings.Repeat("x", 16384)), "|")
		t.Run(columns[0], func(t *testing.T) {
			contents, err := url.PathUnescape(columns[1])
			expectError(t, err, nil)
			expected, err := url.PathUnescape(columns[3])
			expectError(t, err, nil)
			path := write(t, t.TempDir()+"/token", contents)
			config := lockd.Config{Gateways: []string{server.URL}, BearerTokenFile: path}
			if columns[2] == "token" {
				_, err = newClient(t, config).Leader(background, "a")
				expectEqual(t, expectResponse(t, err, 401).Message, digest("Bearer "+expected))
				return
			}
			_, err = lockd.New(config)
			expectMatch(t, fmt.Sprint(err), regexp.QuoteMeta(path)+".*"+expected)
			expectEqual(t, strings.Contains(err.Error(), "secret"), false)
		})
	}
}

func TestTableOfPlaintextURLs(t *testing.T) {
	table, err := os.ReadFile(setting(t, "TEST_PLAINTEXT_URLS"))
	expectError(t, err, nil)
	path := write(t, t.TempDir()+"/token", "secret")
	for _, row := range regexp.MustCompile(`(?m)^[^#\n].*`).FindAllString(string(table), -1) {
		outcome, urls := strings.Fields(row)[0], strings.Fields(row)[1:]
		t.Run(row, func(t *testing.T) {
			t.Setenv("LOCKD_ALLOW_PLAINTEXT", "0")
			for _, config := range []lockd.Config{{BearerToken: "secret"}, {BearerTokenFile: path}} {
				if config.Gateways = urls; outcome == "accepted" {
					newClient(t, config)
					continue
				}
				_, err := lockd.New(config)
				expectMatch(t, fmt.Sprint(err), "LOCKD_ALLOW_PLAINTEXT")
				expectEqual(t, strings.Contains(err.Error(), "secret"), false)
			}
			newClient(t, lockd.Config{Gateways: urls})
			newClient(t, lockd.Config{Gateways: urls, BearerToken: "secret", AllowPlaintext: true})
			t.Setenv("LOCKD_ALLOW_PLAINTEXT", "1")
			newClient(t, lockd.Config{Gateways: urls, BearerToken: "secret"})
		})
	}
}

// go.sh sets HTTP_PROXY.
func TestLoopbackBypassesTheProxy(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprint(w, `{"error":{"status":"MISUSE","message":"direct"}}`)
	}))
	defer server.Close()
	urls := []string{strings.Replace(server.URL, "127.0.0.1", "LocalHost", 1)}
	_, err := newClient(t, lockd.Config{Gateways: urls, BearerToken: "secret"}).Leader(background, "a")
	expectResponse(t, err, 401)
}

func TestOnlyHoldersUseThePreviousToken(t *testing.T) {
	config := realConfig(t)
	path := write(t, t.TempDir()+"/token", config.BearerToken)
	var warnings, batches atomic.Int32
	config.BearerToken, config.BearerTokenFile = "", path
	config.OnError = func(err error) {
		if strings.Contains(err.Error(), "previous token") {
			warnings.Add(1)
		}
	}
	config.WrapTransport = func(next http.RoundTripper) http.RoundTripper {
		return transportFunc(func(r *http.Request) (*http.Response, error) {
			if strings.HasSuffix(r.URL.String(), "/batch") && warnings.Load() > 0 {
				batches.Add(1)
			}
			return next.RoundTrip(r)
		})
	}
	client := newClient(t, config)
	leases := make([]*lockd.Lease, 200)
	for i := range leases {
		leases[i] = acquire(t, client, fmt.Sprint("previous/", i), long)
	}
	write(t, path, "null")
	eventually(t, func() bool {
		expectError(t, leases[0].SetValue(background, "kept"), nil)
		return warnings.Load() > 0
	})
	changes, acquires := make(chan error, len(leases)), make(chan error, len(leases))
	for round := 0; round < 2 || batches.Load() == 0 && round < 100; round++ {
		for _, lease := range leases {
			go func(lease *lockd.Lease) { changes <- lease.SetValue(background, "changed") }(lease)
			go func(name string) { _, err := client.TryAcquire(background, name, nil); acquires <- err }(lease.Name() + "/new")
		}
		for range leases {
			expectError(t, <-changes, nil)
			expectResponse(t, <-acquires, http.StatusUnauthorized)
		}
	}
	expectEqual(t, []any{batches.Load() > 0, warnings.Load()}, []any{true, int32(1)})
}
