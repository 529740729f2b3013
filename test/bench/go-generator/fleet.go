package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// The orders "join" and "publish", which ../fleet/orders.ts describes. ../fleet/instances.ts is the counterpart in Node.

type fleetOptions struct {
	Prefix                                        string
	Keys, ValueBytes, Instances, Starting, Writes int
	PauseMs, JoinTimeoutMs, DeliveryTimeoutMs     float64
}

type joinOutcome struct {
	Joined int `json:"joined"`
}

type publishOutcome struct {
	LastWatcherMs []float64 `json:"lastWatcherMs"`
	Delivered     int       `json:"delivered"`
	Missed        int       `json:"missed"`
	Failed        int       `json:"failed"`
	FirstError    string    `json:"firstError,omitempty"`
}

type fleet struct {
	lock    sync.Mutex
	joined  int
	outcome publishOutcome
	// The number of the current write, the instances that lack it, and the channel that closes when none does.
	write, waiting int
	reachedAll     chan struct{}
}

var instances fleet

// Connects to the endpoint, loads the prefix and watches it. Returns the number of values, once the watch is established.
type joiner func(ctx context.Context, endpoint, prefix string, onValue func([]byte)) (int, error)

var joiners = map[string]joiner{"etcd": joinEtcd, "nats": joinNats}

func (f *fleet) join(target target, options fleetOptions) joinOutcome {
	var next, joined atomic.Int64
	var starters sync.WaitGroup
	for range options.Starting {
		starters.Go(func() {
			for index := int(next.Add(1)) - 1; index < options.Instances; index = int(next.Add(1)) - 1 {
				// The context outlives the join, because it also carries the watch.
				ctx, cancel := context.WithCancelCause(context.Background())
				timer := time.AfterFunc(duration(options.JoinTimeoutMs), func() { cancel(errors.New("the join timed out")) })
				endpoint := target.Endpoints[index%len(target.Endpoints)]
				loaded, err := joiners[target.Client](ctx, endpoint, options.Prefix, f.receiver())
				if !timer.Stop() {
					err = errors.New("the join timed out")
				} else if err == nil && loaded != options.Keys {
					err = fmt.Errorf("loaded %d of %d values", loaded, options.Keys)
				}
				if err == nil {
					joined.Add(1)
				} else {
					f.fail(err)
					cancel(err)
				}
			}
		})
	}
	starters.Wait()
	f.joined = int(joined.Load())
	return joinOutcome{f.joined}
}

// Returns the event handler of one instance. Each value begins with the number of its write.
func (f *fleet) receiver() func([]byte) {
	last := 0
	return func(value []byte) {
		number, _, _ := strings.Cut(string(value), " ")
		write, _ := strconv.Atoi(number)
		if write != last+1 {
			f.fail(fmt.Errorf("received write %d after write %d", write, last))
			return
		}
		last = write
		f.lock.Lock()
		defer f.lock.Unlock()
		if write == f.write {
			f.outcome.Delivered++
			if f.waiting--; f.waiting == 0 {
				close(f.reachedAll)
			}
		}
	}
}

func (f *fleet) fail(err error) {
	f.lock.Lock()
	defer f.lock.Unlock()
	if f.outcome.Failed++; f.outcome.Failed == 1 {
		f.outcome.FirstError = err.Error()
	}
}

func (f *fleet) publish(writer session, options fleetOptions) publishOutcome {
	times := []float64{}
	for write := 1; write <= options.Writes && f.joined > 0; write++ {
		elapsed, err := f.publishOne(writer, write, options)
		if err != nil {
			f.fail(fmt.Errorf("write %d: %w", write, err))
			break
		}
		times = append(times, milliseconds(elapsed))
		time.Sleep(duration(options.PauseMs))
	}
	f.lock.Lock()
	defer f.lock.Unlock()
	f.outcome.LastWatcherMs, f.outcome.Missed = times, f.waiting
	return f.outcome
}

func (f *fleet) publishOne(writer session, write int, options fleetOptions) (time.Duration, error) {
	reachedAll := make(chan struct{})
	f.lock.Lock()
	f.write, f.waiting, f.reachedAll = write, f.joined, reachedAll
	f.lock.Unlock()
	value := (strconv.Itoa(write) + " " + valuesOf(options.ValueBytes, 1)[write%distinctValues])[:options.ValueBytes]
	ctx, cancel := context.WithTimeout(context.Background(), duration(options.DeliveryTimeoutMs))
	defer cancel()
	start, written := time.Now(), make(chan error, 1)
	go func() { written <- writer.set(ctx, options.Prefix+keyOf(write%options.Keys), value) }()
	select {
	case <-reachedAll:
		elapsed := time.Since(start)
		return elapsed, <-written
	case <-ctx.Done():
		if err := <-written; err != nil {
			return 0, err
		}
		return 0, errors.New("it did not reach every instance in time")
	}
}

func joinEtcd(ctx context.Context, endpoint, prefix string, onValue func([]byte)) (int, error) {
	client, err := etcd.New(etcd.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})
	if err != nil {
		return 0, err
	}
	context.AfterFunc(ctx, func() { client.Close() })
	state, err := client.Get(ctx, prefix, etcd.WithPrefix())
	if err != nil {
		return 0, err
	}
	responses := client.Watch(ctx, prefix, etcd.WithPrefix(), etcd.WithRev(state.Header.Revision+1), etcd.WithCreatedNotify())
	if first := <-responses; first.Err() != nil || !first.Created {
		return 0, fmt.Errorf("the watch was not created: %v", first.Err())
	}
	go func() {
		var cause error
		for response := range responses {
			cause = response.Err()
			for _, event := range response.Events {
				onValue(event.Kv.Value)
			}
		}
		if ctx.Err() == nil {
			instances.fail(fmt.Errorf("a watch ended: %v", cause))
		}
	}()
	return len(state.Kvs), nil
}

func joinNats(ctx context.Context, endpoint, prefix string, onValue func([]byte)) (int, error) {
	connection, err := nats.Connect(endpoint)
	if err != nil {
		return 0, err
	}
	context.AfterFunc(ctx, connection.Close)
	api, err := jetstream.New(connection)
	if err != nil {
		return 0, err
	}
	bucket, err := api.KeyValue(ctx, natsBucket)
	if err != nil {
		return 0, err
	}
	watcher, err := bucket.Watch(ctx, prefix+">")
	if err != nil {
		return 0, err
	}
	loaded := 0
	// A nil entry marks the end of the current state.
	for <-watcher.Updates() != nil {
		loaded++
	}
	go func() {
		for entry := range watcher.Updates() {
			if entry != nil {
				onValue(entry.Value())
			}
		}
		if ctx.Err() == nil {
			instances.fail(errors.New("a watch ended"))
		}
	}()
	return loaded, nil
}
