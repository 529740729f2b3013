package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

const (
	firstRevision = 1
	checkTimeout  = 2 * time.Minute
)

// The model covers all keys at once, because they share the revision counter.
type store struct {
	revision int64
	entries  [keyCount]entry
}

func (s store) apply(r request) (store, response) {
	before := s.entries[r.key]
	switch {
	case r.kind == put, r.kind == swap && before.modified == r.expected:
		s.revision++
		s.entries[r.key] = entry{r.value, cmp.Or(before.created, s.revision), s.revision, before.version + 1}
	case r.kind == remove && before != entry{}:
		s.revision++
		s.entries[r.key] = entry{}
	default:
		return s, response{s.revision, before, false}
	}
	return s, response{s.revision, before, true}
}

var model = porcupine.Model{
	Init: func() any { return store{revision: firstRevision} },
	Step: func(state, input, output any) (bool, any) {
		next, expected := state.(store).apply(input.(request))
		return expected == output.(response), next
	},
}

// Returns the completed operations, and the failed writes that took effect according to `changes`. These get the
// response that their caller missed, and no upper bound on their time. Leaving the outcome of every failed write open
// would make the search exponential. A wrong replay cannot hide a violation: the result must still be linearizable.
func resolve(operations []operation, changes []event) (resolved []operation, err error) {
	acknowledged := map[int64]operation{}
	var failed []operation
	for _, op := range operations {
		if op.err != nil {
			failed = append(failed, op)
			continue
		}
		resolved = append(resolved, op)
		if op.wrote {
			acknowledged[op.revision] = op
		}
	}
	// Deletes of one key look alike. The earliest unused one fits wherever a later one does.
	slices.SortFunc(failed, func(a, b operation) int { return cmp.Compare(a.called, b.called) })
	for _, change := range changes {
		causes := func(op operation) bool {
			return op.kind != get && op.key == change.key && op.value == change.after.value
		}
		if op, found := acknowledged[change.revision]; found {
			delete(acknowledged, change.revision)
			if !causes(op) {
				err = cmp.Or(err, fmt.Errorf("the event %+v does not match the acknowledged write %+v", change, op))
			}
			continue
		}
		// The no-leader error promises that the write was not applied.
		index := slices.IndexFunc(failed, func(op operation) bool { return causes(op) && !errors.Is(op.err, rpctypes.ErrNoLeader) })
		if index < 0 {
			err = cmp.Or(err, fmt.Errorf("the event %+v repeats a write, or belongs to a write that was refused", change))
			continue
		}
		op := failed[index]
		failed = slices.Delete(failed, index, index+1)
		op.response, op.returned = response{change.revision, change.before, true}, math.MaxInt64
		resolved = append(resolved, op)
	}
	for _, op := range acknowledged {
		err = cmp.Or(err, fmt.Errorf("the acknowledged write %+v has no event", op))
	}
	return resolved, err
}

func checkLinearizable(operations []operation) error {
	var calls []porcupine.Operation
	for _, op := range operations {
		calls = append(calls, porcupine.Operation{
			ClientId: op.caller,
			Input:    op.request,
			Output:   op.response,
			Call:     int64(op.called),
			Return:   int64(op.returned),
		})
	}
	switch porcupine.CheckOperationsTimeout(model, calls, checkTimeout) {
	case porcupine.Ok:
		return nil
	case porcupine.Illegal:
		return fmt.Errorf("the history is not linearizable%s", describeStaleResponse(operations))
	}
	return fmt.Errorf("Porcupine did not decide within %v", checkTimeout)
}

// Porcupine gives no reason. The usual one is a response with an older revision than a call that had already returned.
func describeStaleResponse(operations []operation) string {
	for _, late := range operations {
		for _, early := range operations {
			if early.returned < late.called && early.revision > late.revision {
				return fmt.Sprintf(": %+v began after %+v had returned", late, early)
			}
		}
	}
	return ""
}
