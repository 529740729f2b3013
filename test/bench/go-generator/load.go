package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// The closed and open loops of ../lib/load.ts.

// An open loop fails further calls while this many lack a response, as ../generator.ts does.
const openMax = 20_000

var errTooManyOpen = fmt.Errorf("%d calls without a response", openMax)

type step struct{ CallsPerSecond, DurationMs float64 }

type runOptions struct {
	Kind, Workload, Distribution string
	Keys, ValueBytes, InFlight   int
	Seed                         uint64
	WarmUpMs, MeasureMs, DrainMs float64
	PauseMs                      float64
	Steps                        []step
}

// The calls of one window. LatenciesMs and EndsMs have one element for each successful call.
type timings struct {
	lock        sync.Mutex
	LatenciesMs []float64 `json:"latenciesMs,omitempty"`
	// The time from the start of the window to the response.
	EndsMs []float64 `json:"endsMs,omitempty"`
	// The delay with which an open loop made each call.
	LatenessMs []float64 `json:"latenessMs,omitempty"`
	Failed     int       `json:"failed"`
	FirstError string    `json:"firstError,omitempty"`
	CPUMs      float64   `json:"cpuMs"`
}

func (t *timings) record(err error, latency, end time.Duration) {
	t.lock.Lock()
	defer t.lock.Unlock()
	if err == nil {
		t.LatenciesMs = append(t.LatenciesMs, milliseconds(latency))
		t.EndsMs = append(t.EndsMs, milliseconds(end))
		return
	}
	if t.Failed++; t.Failed == 1 {
		t.FirstError = err.Error()
	}
}

// Announces the edges of a window around `wait`, and records the CPU time between them.
func (t *timings) window(wait func()) {
	send(report{Report: "edge", Edge: "open"})
	before := cpuTime()
	wait()
	t.CPUMs = milliseconds(cpuTime() - before)
	send(report{Report: "edge", Edge: "close"})
}

func closedLoop(call workload, options runOptions) *timings {
	result := &timings{}
	opens := time.Now().Add(duration(options.WarmUpMs))
	closes := opens.Add(duration(options.MeasureMs))
	var callers sync.WaitGroup
	for range options.InFlight {
		callers.Go(func() {
			for start := time.Now(); start.Before(closes); {
				err := call(context.Background())
				end := time.Now()
				if !end.Before(opens) && end.Before(closes) {
					result.record(err, end.Sub(start), end.Sub(opens))
				}
				start = end
				if options.PauseMs > 0 {
					time.Sleep(duration(options.PauseMs))
					start = time.Now()
				}
			}
		})
	}
	time.Sleep(time.Until(opens))
	result.window(func() { time.Sleep(time.Until(closes)) })
	callers.Wait()
	return result
}

// Runs the steps without a pause, so that each step meets the backlog of the one before it.
func openLoops(call workload, options runOptions) []*timings {
	var open atomic.Int64
	limited := func(ctx context.Context) error {
		defer open.Add(-1)
		if open.Add(1) > openMax {
			return errTooManyOpen
		}
		return call(ctx)
	}
	var results []*timings
	var steps sync.WaitGroup
	next := time.Now()
	for _, load := range options.Steps {
		result, opens := &timings{}, next
		results = append(results, result)
		next = opens.Add(duration(load.DurationMs))
		ctx, cancel := context.WithDeadline(context.Background(), next.Add(duration(options.DrainMs)))
		steps.Go(func() {
			defer cancel()
			time.Sleep(time.Until(opens))
			result.window(func() { result.offer(ctx, limited, load, opens) })
		})
	}
	steps.Wait()
	return results
}

// Latency counts from the time at which a call was due, which avoids coordinated omission.
func (t *timings) offer(ctx context.Context, call workload, load step, opens time.Time) {
	var calls sync.WaitGroup
	for issued := range int(math.Round(load.CallsPerSecond * load.DurationMs / 1000)) {
		due := opens.Add(duration(float64(issued) * 1000 / load.CallsPerSecond))
		if time.Now().Before(due) {
			// The Node generator also issues its calls once per millisecond.
			time.Sleep(max(time.Millisecond, time.Until(due)))
		}
		t.LatenessMs = append(t.LatenessMs, milliseconds(time.Since(due)))
		calls.Go(func() {
			err := call(ctx)
			if ctx.Err() != nil {
				err = errors.New("no response in time")
			}
			t.record(err, time.Since(due), time.Since(opens))
		})
	}
	calls.Wait()
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		panic(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func duration(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }

func milliseconds(elapsed time.Duration) float64 { return float64(elapsed.Microseconds()) / 1000 }
