package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
)

// The workloads of ../lib/workloads.ts, with the keys of ../lib/keys.ts.

const (
	distinctValues = 61
	contendedKeys  = 8
	swapTriesMax   = 10_000
	zipfTheta      = 0.99
)

// A workload makes one call.
type workload func(context.Context) error

// Returns nil if etcd and NATS have no such call.
func newWorkload(options runOptions, sessions []session) workload {
	var calls []workload
	for _, db := range sessions {
		calls = append(calls, workloadsOf(db, options)[options.Workload])
	}
	if calls[0] == nil {
		return nil
	}
	var turn atomic.Uint64
	return func(ctx context.Context) error { return calls[turn.Add(1)%uint64(len(calls))](ctx) }
}

func workloadsOf(db session, options runOptions) map[string]workload {
	pick := keyPicker(options.Distribution, options.Keys)
	values := valuesOf(options.ValueBytes, options.Seed)
	key := func() string { return keyOf(pick()) }
	value := func() string { return values[rand.IntN(len(values))] }
	set := func(ctx context.Context) error { return db.set(ctx, key(), value()) }
	get := func(ctx context.Context) error { return present(db.get(ctx, key())) }
	mix := func(readShare float64) workload {
		return func(ctx context.Context) error {
			if rand.Float64() < readShare {
				return get(ctx)
			}
			return set(ctx)
		}
	}
	return map[string]workload{
		"set":       set,
		"get":       get,
		"local-get": func(ctx context.Context) error { return db.localGet(ctx, key()) },
		"swap":      swapOf(db, value),
		"ycsb-a":    mix(0.5),
		"ycsb-b":    mix(0.95),
		"ycsb-c":    get,
		"ycsb-f": func(ctx context.Context) error {
			chosen := key()
			if err := present(db.get(ctx, chosen)); err != nil || rand.Float64() < 0.5 {
				return err
			}
			return db.set(ctx, chosen, value())
		},
	}
}

func swapOf(db session, value func() string) workload {
	var latest sync.Map
	return func(ctx context.Context) error {
		key := "contended-" + strconv.Itoa(rand.IntN(contendedKeys))
		known, _ := latest.LoadOrStore(key, revision(0))
		expected := known.(revision)
		for range swapTriesMax {
			done, current, err := db.swap(ctx, key, fmt.Sprint(rand.Uint32(), " ", value()), expected)
			if err != nil {
				return err
			}
			if done {
				latest.Store(key, current)
				return nil
			}
			expected = current
		}
		return fmt.Errorf("no swap of %s succeeded in %d tries", key, swapTriesMax)
	}
}

func present(found revision, err error) error {
	if err == nil && found == 0 {
		return errors.New("a preloaded key does not exist")
	}
	return err
}

func keyOf(index int) string { return "k" + strconv.Itoa(10_000_000+index) }

func valuesOf(valueBytes int, seed uint64) []string {
	const alphabet = "0123456789abcdefghijklmnopqrstuvwxyz"
	random := rand.New(rand.NewPCG(seed, 1))
	values := make([]string, distinctValues)
	for index := range values {
		value := make([]byte, valueBytes)
		for at := range value {
			value[at] = alphabet[random.IntN(len(alphabet))]
		}
		values[index] = string(value)
	}
	return values
}

// The standard library's Zipf generator needs an exponent above 1, and YCSB's is 0.99.
func keyPicker(distribution string, keys int) func() int {
	if distribution == "uniform" {
		return func() int { return rand.IntN(keys) }
	}
	zeta, zeta2 := 0.0, 1+math.Pow(0.5, zipfTheta)
	for rank := 1; rank <= keys; rank++ {
		zeta += math.Pow(float64(rank), -zipfTheta)
	}
	eta := (1 - math.Pow(2/float64(keys), 1-zipfTheta)) / (1 - zeta2/zeta)
	return func() int {
		rank, u := 0, rand.Float64()
		if u*zeta >= zeta2 {
			rank = min(keys-1, int(float64(keys)*math.Pow(eta*u-eta+1, 1/(1-zipfTheta))))
		} else if u*zeta >= 1 {
			rank = 1
		}
		// FNV-1a scatters the popular keys.
		hash := uint32(0x811c9dc5)
		for shift := 0; shift < 32; shift += 8 {
			hash = (hash ^ uint32(rank>>shift&0xff)) * 0x01000193
		}
		return int(hash % uint32(keys))
	}
}
