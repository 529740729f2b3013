package main

import (
	"context"
	"fmt"
	"time"
)

const openTimeout = 20 * time.Second

// The revision of a key's last change, or 0 if the key does not exist.
type revision uint64

// One client of a system, like ../sessions/session.ts. It connects to the leader, because Skerry's client does too and
// forwarding costs CPU time.
type session interface {
	set(ctx context.Context, key, value string) error
	get(ctx context.Context, key string) (revision, error)
	localGet(ctx context.Context, key string) error
	// Sets the value if the key has the expected revision, and returns the key's revision afterwards.
	swap(ctx context.Context, key, value string, expected revision) (done bool, current revision, err error)
	fill(ctx context.Context, entries map[string]string) error
}

func openSession(client string, endpoints []string) (session, error) {
	ctx, cancel := context.WithTimeout(context.Background(), openTimeout)
	defer cancel()
	switch client {
	case "etcd":
		return openEtcd(ctx, endpoints)
	case "nats":
		return openNats(ctx, endpoints)
	}
	return nil, fmt.Errorf("there is no Go client for %q", client)
}
