package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	etcd "go.etcd.io/etcd/client/v3"
)

const (
	keyPrefix = "history/"
	keyCount  = 3
	// Shorter than a fault, so that callers give up on writes that may still take effect.
	callTimeout = 1500 * time.Millisecond
	// Porcupine's memory grows with the square of the history's length, so callers pause between calls.
	pauseMax = 40 * time.Millisecond
)

func keyName(key int) string { return keyPrefix + strconv.Itoa(key) }

type kind string

const (
	get    kind = "get"
	put    kind = "put"
	remove kind = "delete"
	swap   kind = "swap"
)

// The zero entry stands for an absent key.
type entry struct {
	value                      string
	created, modified, version int64
}

func entryOf(found ...*mvccpb.KeyValue) entry {
	if len(found) == 0 || found[0] == nil {
		return entry{}
	}
	return entry{string(found[0].Value), found[0].CreateRevision, found[0].ModRevision, found[0].Version}
}

type request struct {
	kind kind
	key  int
	// Every put and swap writes a unique value.
	value string
	// A swap writes if the key has this modification revision.
	expected int64
}

type response struct {
	// The revision in the response header.
	revision int64
	// The key's entry before the call.
	before entry
	wrote  bool
}

type operation struct {
	request
	response
	err              error
	caller           int
	called, returned time.Duration
}

type history struct {
	start        time.Time
	serializable bool
	lock         sync.Mutex
	operations   []operation
}

type caller struct {
	id, readPercent int
	client          *etcd.Client
	history         *history
	random          *rand.Rand
	// The latest modification revision that this caller saw for each key.
	known [keyCount]int64
}

func (c *caller) run(load context.Context) {
	for sequence := 0; load.Err() == nil; sequence++ {
		op := operation{request: c.next(sequence), caller: c.id, called: time.Since(c.history.start)}
		op.response, op.err = c.send(op.request)
		op.returned = time.Since(c.history.start)
		c.history.lock.Lock()
		c.history.operations = append(c.history.operations, op)
		c.history.lock.Unlock()
		if c.known[op.key] = op.before.modified; op.wrote {
			c.known[op.key] = op.revision
		}
		time.Sleep(time.Duration(c.random.Int64N(int64(pauseMax))))
	}
}

func (c *caller) next(sequence int) request {
	key := c.random.IntN(keyCount)
	if c.random.IntN(100) < c.readPercent {
		return request{kind: get, key: key}
	}
	value := fmt.Sprintf("%d-%d", c.id, sequence)
	switch roll := c.random.IntN(100); {
	case roll < 30:
		return request{kind: put, key: key, value: value}
	case roll < 45:
		return request{kind: remove, key: key}
	}
	return request{kind: swap, key: key, value: value, expected: c.known[key]}
}

func (c *caller) send(r request) (response, error) {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	key := keyName(r.key)
	switch r.kind {
	case get:
		var options []etcd.OpOption
		if c.history.serializable {
			options = append(options, etcd.WithSerializable())
		}
		got, err := c.client.Get(ctx, key, options...)
		if err != nil {
			return response{}, err
		}
		return response{got.Header.Revision, entryOf(got.Kvs...), false}, nil
	case put:
		got, err := c.client.Put(ctx, key, r.value, etcd.WithPrevKV())
		if err != nil {
			return response{}, err
		}
		return response{got.Header.Revision, entryOf(got.PrevKv), true}, nil
	case remove:
		got, err := c.client.Delete(ctx, key, etcd.WithPrevKV())
		if err != nil {
			return response{}, err
		}
		return response{got.Header.Revision, entryOf(got.PrevKvs...), got.Deleted > 0}, nil
	}
	got, err := c.client.Txn(ctx).
		If(etcd.Compare(etcd.ModRevision(key), "=", r.expected)).
		Then(etcd.OpGet(key), etcd.OpPut(key, r.value)).
		Else(etcd.OpGet(key)).
		Commit()
	if err != nil {
		return response{}, err
	}
	return response{got.Header.Revision, entryOf(got.Responses[0].GetResponseRange().Kvs...), got.Succeeded}, nil
}
