package main

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

// Registered instances, the probe and expiring leases, whose orders ../fleet/orders.ts describes.
// ../fleet/native-registered.ts is the counterpart in Node.

const (
	retryMsMin    = 500
	retryMsMax    = 10_000
	revokeTimeout = time.Second
)

type registrationOptions struct {
	First, Instances, Starting int
	TtlMs                      int64
	HasOneEndpoint             bool
}

type probeOptions struct {
	Lock                  string
	TtlMs                 int
	IntervalMs, TimeoutMs float64
}

type expiryOptions struct {
	Prefix           string
	Leases, InFlight int
	ExpiresAtMs      int64
}

type registrationOrder struct {
	Registration                  registrationOptions
	Probe                         probeOptions
	Expiry                        expiryOptions
	ConfirmedSinceMs, LostSinceMs int64
}

type instanceState struct {
	hasJoined           atomic.Bool
	confirmedMs, lostMs atomic.Int64
}

type probeWrite struct {
	StartMs int64  `json:"startMs"`
	EndMs   *int64 `json:"endMs"`
}

type probeOutcome struct {
	Writes     []*probeWrite `json:"writes"`
	IsLockLost bool          `json:"isLockLost"`
}

var (
	instanceReport = strings.Repeat("r", 256)
	states         []instanceState
	dials          atomic.Int64
	stopProbe      func() probeOutcome
	granter        *etcd.Client
)

func respondRegistered(next order) (outcome any, err error) {
	switch next.Order {
	case "register":
		states = make([]instanceState, next.Registration.Instances)
		go startInstances(next.Target.Endpoints, next.Registration)
	case "census":
		return census(next.ConfirmedSinceMs, next.LostSinceMs), nil
	case "start-probe":
		stopProbe, err = startProbe(next.Target.Endpoints, next.Probe)
	case "stop-probe":
		return stopProbe(), nil
	case "grant":
		granter = newClient(next.Target.Endpoints)
		err = grant(granter, next.Expiry)
	case "expired":
		left, err := granter.Get(context.Background(), next.Expiry.Prefix, etcd.WithPrefix(), etcd.WithCountOnly())
		return err == nil && left.Count == 0, err
	}
	return nil, err
}

// A client with default settings, whose dials are counted. It connects in the background.
func newClient(endpoints []string) *etcd.Client {
	dialer := grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		dials.Add(1)
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	})
	client, err := etcd.New(etcd.Config{Endpoints: endpoints, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{dialer}})
	if err != nil {
		panic(err)
	}
	return client
}

func inParallel(count, open int, call func(index int)) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range open {
		workers.Go(func() {
			for index := int(next.Add(1)) - 1; index < count; index = int(next.Add(1)) - 1 {
				call(index)
			}
		})
	}
	workers.Wait()
}

func startInstances(all []string, options registrationOptions) {
	inParallel(options.Instances, options.Starting, func(offset int) {
		index := options.First + offset
		endpoints := slices.Concat(all[index%len(all):], all[:index%len(all)])
		if options.HasOneEndpoint {
			endpoints = endpoints[:1]
		}
		client, registered := newClient(endpoints), make(chan struct{})
		onRegistered := sync.OnceFunc(func() { close(registered) })
		go func() {
			for retries := 0.0; ; retries++ {
				if states[offset].register(client, "instances/"+keyOf(index), options.TtlMs, onRegistered) {
					retries = 0
				}
				time.Sleep(duration(min(retryMsMax, retryMsMin*math.Pow(2, retries)) * (1 + rand.Float64())))
			}
		}()
		<-registered
	})
}

// Runs one registration until it ends, and returns whether it had a lease.
func (s *instanceState) register(client *etcd.Client, key string, ttlMs int64, onRegistered func()) bool {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if first := <-client.Watch(ctx, "rollout/current", etcd.WithCreatedNotify()); !first.Created {
		return false
	}
	lease, err := client.Grant(ctx, ttlMs/1000)
	if err != nil {
		return false
	}
	renewals, err := client.KeepAlive(ctx, lease.ID)
	if err == nil {
		_, err = client.Put(ctx, key, instanceReport, etcd.WithLease(lease.ID))
	}
	if err == nil {
		s.hasJoined.Store(true)
		onRegistered()
		for isHeld := true; isHeld; _, isHeld = <-renewals {
			s.confirmedMs.Store(time.Now().UnixMilli())
		}
	}
	s.confirmedMs.Store(0)
	s.lostMs.Store(time.Now().UnixMilli())
	cancel()
	revoking, cancelRevoke := context.WithTimeout(context.Background(), revokeTimeout)
	defer cancelRevoke()
	// If this fails, the lease expires by itself.
	_, _ = client.Revoke(revoking, lease.ID)
	return true
}

func census(confirmedSinceMs, lostSinceMs int64) map[string]int64 {
	counts := map[string]int64{"joined": 0, "confirmed": 0, "lost": 0, "dials": dials.Load()}
	for index := range states {
		state := &states[index]
		if state.hasJoined.Load() {
			counts["joined"]++
		}
		if state.confirmedMs.Load() > confirmedSinceMs {
			counts["confirmed"]++
		}
		if state.lostMs.Load() > lostSinceMs {
			counts["lost"]++
		}
	}
	return counts
}

// Returns the function that stops the probe.
func startProbe(endpoints []string, options probeOptions) (func() probeOutcome, error) {
	holder, writer := newClient(endpoints), newClient(endpoints)
	hold, err := concurrency.NewSession(holder, concurrency.WithTTL(options.TtlMs/1000))
	if err != nil {
		return nil, err
	}
	if err := concurrency.NewMutex(hold, options.Lock).Lock(context.Background()); err != nil {
		return nil, err
	}
	var outcome probeOutcome
	var running sync.WaitGroup
	write := func() {
		call := &probeWrite{StartMs: time.Now().UnixMilli()}
		outcome.Writes = append(outcome.Writes, call)
		running.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), duration(options.TimeoutMs))
			defer cancel()
			if _, err := writer.Put(ctx, "probe", "written"); err == nil {
				call.EndMs = new(time.Now().UnixMilli())
			}
		})
	}
	write()
	running.Wait()
	var isStopped atomic.Bool
	running.Go(func() {
		for ticks := time.Tick(duration(options.IntervalMs)); !isStopped.Load(); <-ticks {
			write()
		}
	})
	return func() probeOutcome {
		isStopped.Store(true)
		running.Wait()
		select {
		case <-hold.Done():
			outcome.IsLockLost = true
		default:
		}
		holder.Close()
		writer.Close()
		return outcome
	}, nil
}

// etcd counts a TTL in seconds, so the leases expire within one second.
func grant(client *etcd.Client, options expiryOptions) error {
	failures := make([]error, options.Leases)
	inParallel(options.Leases, options.InFlight, func(index int) {
		lease, err := client.Grant(context.Background(), (options.ExpiresAtMs-time.Now().UnixMilli()+999)/1000)
		if err == nil {
			_, err = client.Put(context.Background(), options.Prefix+keyOf(index), instanceReport, etcd.WithLease(lease.ID))
		}
		failures[index] = err
	})
	return errors.Join(failures...)
}
