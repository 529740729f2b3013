// Command writers puts keys through etcd's Go client until it gets SIGINT, and then prints the results as JSON.
// The arguments are the endpoints.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	writerCount = 16
	// A line on standard error reports each multiple of this many puts.
	progressEvery = 200
)

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[1:], Logger: zap.NewNop()})
	if err != nil {
		log.Fatal(err)
	}
	var (
		stopped  atomic.Bool
		puts     atomic.Int64
		mutex    sync.Mutex
		failures = map[string]int{}
		writers  sync.WaitGroup
	)
	for writer := range writerCount {
		writers.Go(func() {
			for !stopped.Load() {
				ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
				_, err := client.Put(ctx, fmt.Sprintf("writers/%d", writer), "value")
				cancel()
				if err != nil {
					mutex.Lock()
					failures[err.Error()]++
					mutex.Unlock()
				} else if puts.Add(1)%progressEvery == 0 {
					fmt.Fprintln(os.Stderr, "progress")
				}
			}
		})
	}
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt)
	<-interrupted
	stopped.Store(true)
	writers.Wait()
	if err := json.NewEncoder(os.Stdout).Encode(map[string]any{"puts": puts.Load(), "failures": failures}); err != nil {
		log.Fatal(err)
	}
}
