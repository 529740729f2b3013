// Command linearizability records a history through etcd's Go client until it receives SIGINT, while its caller
// injects faults. The cluster must be healthy again by then. It checks the history with Porcupine, checks what its
// watches received, and prints a report as JSON.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/signal"
	"strings"
	"sync"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

// This timeout only ends a step that hangs although the cluster is healthy.
const settleTimeout = 60 * time.Second

type report struct {
	// Completed counts the calls that got a response, by kind.
	Completed map[kind]int `json:"completed"`
	Failed    int          `json:"failed"`
	// FailedButApplied counts the writes that took effect although their caller got an error.
	FailedButApplied int      `json:"failedButApplied"`
	Revisions        int      `json:"revisions"`
	Watches          int      `json:"watches"`
	Violations       []string `json:"violations"`
}

func main() {
	endpointList := flag.String("endpoints", "", "host:port of each node of a fresh cluster, separated by commas")
	seed := flag.Uint64("seed", 1, "seed of the calls")
	serializable := flag.Bool("serializable", false, "use serializable reads, which must fail the check under faults")
	flag.Parse()
	endpoints := strings.Split(*endpointList, ",")

	// Clients that stay with one node keep calling it while it is cut off or paused. One more client uses all nodes.
	var clients []*etcd.Client
	for _, endpoint := range endpoints {
		clients = append(clients, connect(endpoint))
	}
	anyNode := connect(endpoints...)
	clients = append(clients, anyNode)

	history := &history{start: time.Now(), serializable: *serializable}
	load, stopLoad := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stopLoad()
	var callers sync.WaitGroup
	var watchers []*watcher
	for i, client := range clients {
		// The caller that only reads is never held up by a write that waits for a quorum.
		for j, readPercent := range []int{100, 30, 30} {
			c := &caller{id: 3*i + j, client: client, history: history, readPercent: readPercent}
			c.random = rand.New(rand.NewPCG(*seed, uint64(c.id)))
			callers.Go(func() { c.run(load) })
		}
		watchers = append(watchers, watch(client, allKeys, i%2 == 1), watch(client, i%keyCount, i%2 == 0))
	}
	callers.Wait()

	result := check(history.operations, replay(anyNode), watchers)
	if err := json.NewEncoder(os.Stdout).Encode(result); err != nil {
		log.Fatal(err)
	}
}

func connect(endpoints ...string) *etcd.Client {
	// gRPC's default backoff would keep a client away from a restarted node for most of the run.
	reconnect := backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1, MaxDelay: 100 * time.Millisecond}
	client, err := etcd.New(etcd.Config{
		Endpoints:   endpoints,
		Logger:      zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: 5 * time.Second})},
	})
	if err != nil {
		log.Fatal(err)
	}
	return client
}

// Ends the history with a write to every key, and returns all events up to the last of them.
func replay(client *etcd.Client) []event {
	ctx, cancel := context.WithTimeout(context.Background(), settleTimeout)
	defer cancel()
	var puts []etcd.Op
	for key := range keyCount {
		puts = append(puts, etcd.OpPut(keyName(key), endMarker))
	}
	for {
		_, err := client.Txn(ctx).Then(puts...).Commit()
		if err == nil {
			break
		}
		if ctx.Err() != nil {
			log.Fatalf("the cluster did not recover: %v", err)
		}
	}
	events, err := watch(client, allKeys, false).result()
	if err != nil {
		log.Fatalf("cannot replay the history: %v", err)
	}
	return events
}

func check(operations []operation, changes []event, watchers []*watcher) report {
	result := report{Completed: map[kind]int{}, Revisions: len(changes), Watches: len(watchers), Violations: []string{}}
	violation := func(err error) {
		if err != nil {
			result.Violations = append(result.Violations, err.Error())
		}
	}
	for _, op := range operations {
		if op.err == nil {
			result.Completed[op.kind]++
		} else {
			result.Failed++
		}
	}
	violation(checkReplay(changes))
	resolved, err := resolve(operations, changes)
	violation(err)
	result.FailedButApplied = len(resolved) - (len(operations) - result.Failed)
	violation(checkLinearizable(resolved))
	for i, w := range watchers {
		if err := w.check(changes); err != nil {
			violation(fmt.Errorf("watch %d: %w", i, err))
		}
	}
	return result
}
