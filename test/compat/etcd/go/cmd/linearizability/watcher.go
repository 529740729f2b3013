package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	etcd "go.etcd.io/etcd/client/v3"
)

const (
	allKeys = -1
	// A watch ends at the first event with this value.
	endMarker        = "end"
	progressInterval = 100 * time.Millisecond
)

type event struct {
	revision      int64
	key           int
	before, after entry
}

type watcher struct {
	key  int
	done chan struct{}
	// These fields may be read once `done` is closed.
	events []event
	err    error
}

// Watches one key, or all keys, from the first revision. The client resumes a broken stream by itself, after the last
// event or progress response, so a premature progress response shows as a skipped revision.
func watch(client *etcd.Client, key int, requireLeader bool) *watcher {
	w := &watcher{key: key, done: make(chan struct{})}
	ctx, cancel := context.WithCancel(context.Background())
	if requireLeader {
		ctx = etcd.WithRequireLeader(ctx)
	}
	go func() {
		defer close(w.done)
		defer cancel()
		next := int64(firstRevision + 1)
		for w.err = w.follow(ctx, client, &next); errors.Is(w.err, rpctypes.ErrNoLeader); {
			time.Sleep(progressInterval)
			w.err = w.follow(ctx, client, &next)
		}
	}()
	go func() {
		for ctx.Err() == nil {
			time.Sleep(progressInterval)
			// A request fails while the node is down, and the next one replaces it.
			_ = client.RequestProgress(ctx)
		}
	}()
	return w
}

func (w *watcher) follow(ctx context.Context, client *etcd.Client, next *int64) error {
	name, options := keyName(w.key), []etcd.OpOption{etcd.WithRev(*next), etcd.WithPrevKV()}
	if w.key == allKeys {
		name, options = keyPrefix, append(options, etcd.WithPrefix())
	}
	for response := range client.Watch(ctx, name, options...) {
		if err := response.Err(); err != nil {
			return err
		}
		if response.IsProgressNotify() {
			*next = max(*next, response.Header.Revision+1)
		}
		for _, received := range response.Events {
			if string(received.Kv.Value) == endMarker {
				return nil
			}
			change := event{revision: received.Kv.ModRevision, before: entryOf(received.PrevKv)}
			change.key = int(received.Kv.Key[len(keyPrefix)] - '0')
			if received.Type == etcd.EventTypePut {
				change.after = entryOf(received.Kv)
			}
			if change.revision < *next {
				return fmt.Errorf("revision %d arrived after an event or progress response for revision %d", change.revision, *next-1)
			}
			w.events, *next = append(w.events, change), change.revision+1
		}
	}
	return errors.New("the watch ended without an error")
}

func (w *watcher) result() ([]event, error) {
	select {
	case <-w.done:
		return w.events, w.err
	case <-time.After(settleTimeout):
		return nil, fmt.Errorf("the last write did not arrive within %v", settleTimeout)
	}
}

// Checks that the watch received exactly the changes of its keys.
func (w *watcher) check(changes []event) error {
	received, err := w.result()
	if err != nil {
		return err
	}
	expected := slices.DeleteFunc(slices.Clone(changes), func(e event) bool { return w.key != allKeys && e.key != w.key })
	for i := range min(len(expected), len(received)) {
		if received[i] != expected[i] {
			return fmt.Errorf("received %+v in place of %+v", received[i], expected[i])
		}
	}
	if len(received) != len(expected) {
		return fmt.Errorf("received %d events in place of %d", len(received), len(expected))
	}
	return nil
}

// Checks that the replay has one event for each revision, and that each event follows from the ones before it.
func checkReplay(changes []event) error {
	state := store{revision: firstRevision}
	for _, change := range changes {
		write := request{kind: put, key: change.key, value: change.after.value}
		if change.after == (entry{}) {
			write.kind = remove
		}
		var result response
		state, result = state.apply(write)
		if expected := (event{result.revision, change.key, result.before, state.entries[change.key]}); change != expected || !result.wrote {
			return fmt.Errorf("the replay has %+v in place of %+v", change, expected)
		}
	}
	return nil
}
