// The load generator for etcd and NATS, whose Node clients are too slow to saturate them. It reads the orders of
// ../generator.ts from standard input and writes reports to standard output, one JSON object per line. It reports raw
// timings, so that the same code computes the statistics of every system.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
)

type target struct {
	Client      string
	Endpoints   []string
	Connections int
}

type order struct {
	Order  string
	Target target
	Run    runOptions
	Fleet  fleetOptions
	Range  rangeOptions
	registrationOrder
	// The remaining fields belong to the order "fill".
	Prefix                            string
	Keys, ValueBytes, Batch, InFlight int
	Seed                              uint64
}

type report struct {
	Report  string     `json:"report"`
	Edge    string     `json:"edge,omitempty"`
	Why     string     `json:"why,omitempty"`
	Result  []*timings `json:"result"`
	Outcome any        `json:"outcome,omitempty"`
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
			if response, err := respond(next); err != nil {
				send(report{Report: "failed", Why: err.Error()})
			} else {
				send(response)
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

func respond(next order) (report, error) {
	switch next.Order {
	case "join":
		return report{Report: "outcome", Outcome: instances.join(next.Target, next.Fleet)}, nil
	case "publish":
		return report{Report: "outcome", Outcome: instances.publish(sessions[0], next.Fleet)}, nil
	case "register", "census", "start-probe", "stop-probe", "grant", "expired":
		outcome, err := respondRegistered(next)
		return report{Report: "outcome", Outcome: outcome}, err
	case "range":
		db, isEtcd := sessions[0].(etcdSession)
		if !isEtcd {
			return report{}, errors.New("ranges need the etcd API")
		}
		ms, err := timeRange(db.client, next.Range)
		return report{Report: "outcome", Outcome: ms}, err
	}
	result, err := execute(next)
	return report{Report: "done", Result: result}, err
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
					entries[options.Prefix+keyOf(index)] = values[index%len(values)]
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
