package main

import (
	"context"
	"fmt"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

// The order "range", which ../experiments/paging.ts describes.

type rangeOptions struct {
	Prefix      string
	Keys, Limit int64
	AllPages    bool
}

// Returns the milliseconds that the read took. Later pages are read at the revision of the first, as Kubernetes does.
func timeRange(client *etcd.Client, options rangeOptions) (float64, error) {
	from, end := options.Prefix, etcd.GetPrefixRangeEnd(options.Prefix)
	var read, revision int64
	start := time.Now()
	for {
		page, err := client.Get(context.Background(), from, etcd.WithRange(end), etcd.WithLimit(options.Limit), etcd.WithRev(revision))
		if err != nil {
			return 0, err
		}
		if page.Count != options.Keys-read {
			return 0, fmt.Errorf("a page has the count %d instead of %d", page.Count, options.Keys-read)
		}
		read += int64(len(page.Kvs))
		if !options.AllPages || !page.More || len(page.Kvs) == 0 {
			break
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
		if revision == 0 {
			revision = page.Header.Revision
		}
	}
	elapsed := time.Since(start)
	expected := options.Keys
	if !options.AllPages && options.Limit > 0 {
		expected = min(expected, options.Limit)
	}
	if read != expected {
		return 0, fmt.Errorf("the range returned %d keys instead of %d", read, expected)
	}
	return milliseconds(elapsed), nil
}
