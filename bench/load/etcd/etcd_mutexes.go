// SPDX-License-Identifier: Apache-2.0

// The etcd clients of bench/http-fleet, which describes their input and output. Each has its own connections, one
// session and --locks mutexes.

package main

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"os"
	"sync/atomic"
	"time"

	v3 "go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

// repeat retries a call that an overloaded cluster has refused, as lockd's package does by itself.
func repeat(call func() error) {
	for err := call(); err != nil; err = call() {
		log.Print(err)
		time.Sleep(time.Second)
	}
}

// lockMutexes returns a new client's session when it holds all its mutexes or has expired.
func (l *load) lockMutexes(number int, security *tls.Config) *concurrency.Session {
	// DialTimeout also limits the wait for the first renewal.
	client, err := v3.New(v3.Config{Endpoints: l.endpoints, DialTimeout: l.ttl, LogConfig: &logging, TLS: security})
	if err != nil {
		log.Fatal(err)
	}
	var session *concurrency.Session
	repeat(func() (err error) {
		session, err = concurrency.NewSession(client, concurrency.WithTTL(l.ttlSeconds()))
		return err
	})
	_ = parallel(l.locks, l.locks, func(i int) error {
		mutex := concurrency.NewMutex(session, fmt.Sprintf("%s/%d/%d", l.prefix, number, i))
		repeat(func() error {
			if err := mutex.Lock(client.Ctx()); err != nil && !hasExpired(session) {
				return err
			}
			return nil
		})
		return nil
	})
	return session
}

func (l *load) mutexes() (fields, error) {
	security, err := clientTLS()
	if err != nil {
		return nil, err
	}
	if security == nil {
		return nil, errors.New("ETCDCTL_CERT is missing")
	}
	var pending, expired, handshakes atomic.Int64
	security.VerifyConnection = func(tls.ConnectionState) error {
		handshakes.Add(1)
		return nil
	}

	if err := printLine(fields{"ready": true}); err != nil {
		return nil, err
	}
	var startingMax int
	if _, err := fmt.Scanln(&startingMax); err != nil {
		return nil, err
	}
	starting := make(chan struct{}, startingMax)
	pending.Store(int64(l.options.sessions))
	for i := 0; i < l.options.sessions; i++ {
		go func(number int) {
			starting <- struct{}{}
			session := l.lockMutexes(number, security)
			<-starting
			pending.Add(-1)
			<-session.Done()
			expired.Add(1)
		}(i)
	}
	for input := bufio.NewScanner(os.Stdin); err == nil && input.Scan(); {
		unfinished, ended := pending.Load(), int(expired.Load())
		err = printLine(fields{"pending": unfinished, "lost": ended * l.locks, "intact": l.options.sessions - ended,
			"handshakes": handshakes.Load()})
	}
	return nil, err
}
