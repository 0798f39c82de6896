// SPDX-License-Identifier: Apache-2.0

// Package tests checks the Go package through its public interface. go.sh runs it.
package tests

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"sync"
	"testing"
	"time"

	"lockd"
)

const maxToken = "18446744073709551615"

var background = context.Background()

type fields = map[string]any

// An exchange is one request to a mock gateway.
type exchange struct {
	http.ResponseWriter
	request *http.Request
	action  string // the last element of the path
	number  int    // counts the requests with this action, from 1
	body    fields
}

func (x *exchange) reply(status int, body fields) {
	x.WriteHeader(status)
	_ = json.NewEncoder(x).Encode(body) // the client may have left
}

// grant responds with a lease of a minute, unless `changes` has other values.
func (x *exchange) grant(changes fields) {
	body := fields{"held": true, "token": maxToken, "lease_ms": 60000, "ttl_ms": 60000, "ttl_version": 1}
	for key, value := range changes {
		body[key] = value
	}
	x.reply(200, body)
}

func (x *exchange) fail(httpStatus int, status string) {
	x.reply(httpStatus, fields{"error": fields{"status": status, "field": nil, "message": "mock failure"}})
}

func (x *exchange) drop() { panic(http.ErrAbortHandler) }
func (x *exchange) hang() { <-x.request.Context().Done() }

func (x *exchange) stream(text string) {
	fmt.Fprint(x, text)
	x.ResponseWriter.(http.Flusher).Flush()
}

type handlers map[string]func(*exchange)

type mockGateway struct {
	url      string
	mutex    sync.Mutex
	received map[string][]fields
}

// newMock starts a gateway that grants, renews and releases, unless it has a handler for the action.
func newMock(t *testing.T, h handlers) *mockGateway {
	m := &mockGateway{received: map[string][]fields{}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		x := &exchange{ResponseWriter: w, request: r, action: path.Base(r.URL.Path), body: fields{}}
		_ = json.NewDecoder(r.Body).Decode(&x.body) // a GET has no body
		for key := range r.URL.Query() {
			x.body[key] = r.URL.Query().Get(key)
		}
		m.mutex.Lock()
		m.received[x.action] = append(m.received[x.action], x.body)
		x.number = len(m.received[x.action])
		m.mutex.Unlock()
		if handler := h[x.action]; handler != nil {
			handler(x)
		} else {
			x.grant(nil)
		}
	}))
	t.Cleanup(server.Close)
	m.url = server.URL
	return m
}

func (m *mockGateway) requests(action string) []fields {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return append([]fields(nil), m.received[action]...)
}

// awaitRelease waits for a release request that has the field.
func (m *mockGateway) awaitRelease(t *testing.T, key string, value any) {
	t.Helper()
	eventually(t, fmt.Sprintf("a release with %s %v", key, value), func() bool {
		for _, body := range m.requests("release") {
			if body[key] == value {
				return true
			}
		}
		return false
	})
}

func newClient(t *testing.T, config lockd.Config) *lockd.Client {
	t.Helper()
	client, err := lockd.New(config)
	expectError(t, err, nil)
	t.Cleanup(func() { client.Close() })
	return client
}

func mockClient(t *testing.T, h handlers) (*lockd.Client, *mockGateway) {
	t.Parallel()
	mock := newMock(t, h)
	return newClient(t, lockd.Config{Gateways: []string{mock.url}}), mock
}

func acquire(t *testing.T, client *lockd.Client, name string, options *lockd.Options) *lockd.Lease {
	t.Helper()
	lease, err := client.Acquire(background, name, options)
	expectError(t, err, nil)
	return lease
}

func expectError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("the error is %v, not %v", got, want)
	}
}

func expectResponse(t *testing.T, err error, httpStatus int) *lockd.Error {
	t.Helper()
	var response *lockd.Error
	if !errors.As(err, &response) || response.HTTPStatus != httpStatus {
		t.Fatalf("the error is %v, not a response with status %d", err, httpStatus)
	}
	return response
}

func expectEqual(t *testing.T, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("got %v, not %v", got, want)
	}
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("waited in vain for %s", what)
		}
	}
}
