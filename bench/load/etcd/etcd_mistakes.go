// SPDX-License-Identifier: Apache-2.0

// The clients of bench/mistakes. lockd_steady.c and lockd_mistakes.c must behave in the same way.

package main

import (
	"context"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	v3 "go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const (
	steadyInterval = 10 * time.Millisecond
	resumeTimeout  = 10 * time.Second
	batchNames     = 50
	pageRows       = 1000
)

// reportSetup prints the line and waits for input. Either fails only if the runner has ended.
func reportSetup(line fields) {
	_ = printLine(line)
	_, _ = os.Stdin.Read(make([]byte, 1))
}

func (l *load) name(i int) string {
	return fmt.Sprintf("%s/%d", l.prefix, i)
}

func (l *load) steady() (fields, error) {
	if err := l.openSessions(1); err != nil {
		return nil, err
	}
	reportSetup(fields{"ready": true})
	ms, start := make([]float64, toDuration(l.seconds)/steadyInterval), time.Now()
	err := parallel(len(ms), len(ms), func(i int) error {
		time.Sleep(time.Until(start.Add(time.Duration(i) * steadyInterval)))
		mutex, began := concurrency.NewMutex(l.sessions[0], l.name(i)), time.Now()
		ms[i] = microseconds(probeTimeout) / 1000
		if lockWithin(probeTimeout, mutex) {
			ms[i] = microseconds(time.Since(began)) / 1000
			_ = within(probeTimeout, mutex.Unlock) // A lock that stays held affects no later attempt.
		}
		return nil
	})
	return fields{"acquires_ms": ms}, err
}

func (l *load) putBatch(batch int, timeout time.Duration) error {
	puts := make([]v3.Op, batchNames)
	for i := range puts {
		puts[i] = v3.OpPut(l.name(batch*batchNames+i), "")
	}
	return within(timeout, func(ctx context.Context) error {
		_, err := l.client(batch).Txn(ctx).Then(puts...).Commit()
		return err
	})
}

// fill creates keys much faster than hold.
func (l *load) fill() (fields, error) {
	batches := l.locks / batchNames
	err := parallel(batches, l.handles, func(i int) error { return l.putBatch(i, stageTimeout) })
	return fields{"done": batches * batchNames}, err
}

func (l *load) watches() (fields, error) {
	return l.subscribe(func(int) string { return l.prefix }, v3.WithPrefix())
}

func (l *load) observers() (fields, error) {
	return l.subscribe(func(i int) string { return l.name(i % batchNames) })
}

func (l *load) subscribe(key func(i int) string, with ...v3.OpOption) (fields, error) {
	var started, done int64
	for i := 0; i < l.locks; i++ {
		replies := l.client(i).Watch(context.Background(), key(i), append(with, v3.WithCreatedNotify())...)
		if (<-replies).Created {
			started++
		}
		go func() {
			if len((<-replies).Events) > 0 {
				atomic.AddInt64(&done, 1)
			}
		}()
	}
	reportSetup(fields{"count": started})
	err := l.putBatch(0, resumeTimeout)
	for end := time.Now().Add(resumeTimeout); atomic.LoadInt64(&done) < started && time.Now().Before(end); {
		time.Sleep(steadyInterval)
	}
	return fields{"count": atomic.LoadInt64(&done)}, err
}

func (l *load) lists() (fields, error) {
	all, err := l.client(0).Get(context.Background(), l.prefix, v3.WithPrefix(), v3.WithCountOnly())
	if err != nil {
		return nil, err
	}
	end := v3.WithRange(v3.GetPrefixRangeEnd(l.prefix))
	return l.repeat(l.handles, int(all.Count), func(client *v3.Client) error {
		for from := l.prefix; ; {
			page, err := client.Get(context.Background(), from, end, v3.WithLimit(pageRows))
			if err != nil || !page.More {
				return err
			}
			from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
		}
	})
}

func (l *load) reads() (fields, error) {
	return l.repeat(l.locks, l.locks, func(client *v3.Client) error {
		_, err := client.Get(context.Background(), l.prefix)
		return err
	})
}

func (l *load) repeat(readers, setupCount int, read func(*v3.Client) error) (fields, error) {
	var done int64
	for i := 0; i < readers; i++ {
		go func(client *v3.Client) {
			for client.Ctx().Err() == nil {
				if read(client) == nil {
					atomic.AddInt64(&done, 1)
				}
			}
		}(l.client(i))
	}
	reportSetup(fields{"count": setupCount})
	return fields{"count": atomic.LoadInt64(&done)}, nil
}
