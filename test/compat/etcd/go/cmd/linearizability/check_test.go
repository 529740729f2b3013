package main

import (
	"context"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// A correct run: a put, a swap that timed out but took effect, a get and a delete.
type sample struct {
	operations       []operation
	changes, watched []event
}

func newSample() *sample {
	first, second := entry{"a", 2, 2, 1}, entry{"b", 2, 3, 2}
	changes := []event{{2, 0, entry{}, first}, {3, 0, first, second}, {4, 0, second, entry{}}}
	return &sample{changes: changes, watched: slices.Clone(changes), operations: []operation{
		{request: request{kind: put, value: "a"}, response: response{2, entry{}, true}, called: 1, returned: 2},
		{request: request{kind: swap, value: "b", expected: 2}, err: context.DeadlineExceeded, called: 3, returned: 4},
		{request: request{kind: get}, response: response{3, second, false}, called: 5, returned: 6},
		{request: request{kind: remove}, response: response{4, second, true}, called: 7, returned: 8},
	}}
}

func (s *sample) violations() string {
	w := &watcher{key: allKeys, done: make(chan struct{}), events: s.watched}
	close(w.done)
	return strings.Join(check(s.operations, s.changes, []*watcher{w}).Violations, "\n")
}

func TestACorrectRunHasNoViolation(t *testing.T) {
	if found := newSample().violations(); found != "" {
		t.Fatal(found)
	}
}

func TestEachPlantedFaultIsReported(t *testing.T) {
	for _, fault := range []struct {
		name, reported string
		plant          func(*sample)
	}{
		{"stale read", "not linearizable", func(s *sample) { s.operations[2].called, s.operations[2].returned = 9, 10 }},
		{"wrong header", "not linearizable", func(s *sample) { s.operations[2].revision = 2 }},
		{"swap that ignores its condition", "not linearizable", func(s *sample) { s.operations[1].expected = 1 }},
		{"refused write applied", "was refused", func(s *sample) { s.operations[1].err = rpctypes.ErrNoLeader }},
		{"lost write", "has no event", func(s *sample) { s.changes, s.watched = s.changes[:2], s.watched[:2] }},
		{"gap in the replay", "the replay has", func(s *sample) { s.changes = slices.Delete(s.changes, 1, 2) }},
		{"wrong previous value", "watch 0", func(s *sample) { s.watched[1].before = entry{} }},
		{"skipped revision", "watch 0", func(s *sample) { s.watched = slices.Delete(s.watched, 1, 2) }},
		{"repeated revision", "watch 0", func(s *sample) { s.watched = append(s.watched, s.watched[2]) }},
	} {
		s := newSample()
		fault.plant(s)
		if found := s.violations(); !strings.Contains(found, fault.reported) {
			t.Errorf("%s: expected %q among the violations %q", fault.name, fault.reported, found)
		}
	}
}
