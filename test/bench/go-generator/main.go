// The load generator for etcd and NATS, whose Node clients are too slow to saturate them. It reads the orders of
// ../generator.ts from standard input and writes reports to standard output, one JSON object per line. It reports raw
// timings, so that the same code computes the statistics of every system.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"sync"
)

type order struct {
	Order  string
	Target struct {
		Client      string
		Endpoints   []string
		Connections int
	}
	Run runOptions
	// The remaining fields belong to the order "fill".
	Keys, ValueBytes, Batch, InFlight int
	Seed                              uint64
}

type report struct {
	Report string     `json:"report"`
	Edge   string     `json:"edge,omitempty"`
	Why    string     `json:"why,omitempty"`
	Result []*timings `json:"result"`
}

var (
	sessions   []session
	outputLock sync.Mutex
)

func main() {
	input := json.NewDecoder(os.Stdin)
	for {
		var next order
		if err := input.Decode(&next); err == io.EOF {
			return
		} else if err != nil {
			fmt.Fprintln(os.Stderr, "invalid order:", err)
			os.Exit(1)
		}
		// Reading continues during an order, so that the end of the input stops this process at once.
		go func() {
			if result, err := execute(next); err != nil {
				send(report{Report: "failed", Why: err.Error()})
			} else {
				send(report{Report: "done", Result: result})
			}
		}()
	}
}

func send(message report) {
	outputLock.Lock()
	defer outputLock.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(message); err != nil {
		fmt.Fprintln(os.Stderr, "cannot send a report:", err)
		os.Exit(1)
	}
}

func execute(next order) ([]*timings, error) {
	switch next.Order {
	case "open":
		for range next.Target.Connections {
			opened, err := openSession(next.Target.Client, next.Target.Endpoints)
			if err != nil {
				return nil, err
			}
			sessions = append(sessions, opened)
		}
		return nil, nil
	case "fill":
		return nil, fill(next)
	case "run":
		call := newWorkload(next.Run, sessions)
		if call == nil {
			return nil, nil
		}
		if next.Run.Kind == "closed" {
			return []*timings{closedLoop(call, next.Run)}, nil
		}
		return openLoops(call, next.Run), nil
	}
	return nil, fmt.Errorf("unknown order %q", next.Order)
}

func fill(options order) error {
	values := valuesOf(options.ValueBytes, options.Seed)
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	var fillers sync.WaitGroup
	for filler := range options.InFlight {
		fillers.Go(func() {
			stride := options.InFlight * options.Batch
			for from := filler * options.Batch; from < options.Keys && ctx.Err() == nil; from += stride {
				entries := map[string]string{}
				for index := from; index < min(options.Keys, from+options.Batch); index++ {
					entries[keyOf(index)] = values[index%len(values)]
				}
				if err := sessions[0].fill(ctx, entries); err != nil {
					cancel(err)
				}
			}
		})
	}
	fillers.Wait()
	return context.Cause(ctx)
}
