// Command differential sends one seeded sequence of calls to two fresh servers and compares their responses. It prints
// a report as JSON. normalize.go lists everything that the comparison ignores.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"sync"
)

const (
	// An episode is a run of calls with one set of open watches and no compaction.
	episodeCalls = 200
	// The report holds the first difference of each kind, up to this many kinds.
	differencesMax = 20
)

type report struct {
	// Calls counts the unary calls and keep-alives. Watch requests are additional.
	Calls        int `json:"calls"`
	GatewayCalls int `json:"gatewayCalls"`
	Watches      int `json:"watches"`
	Events       int `json:"events"`
	// Errors counts the reference's errors by message.
	Errors      map[string]int `json:"errors"`
	Differences []*difference  `json:"differences"`
}

type difference struct {
	// Kind is the call and the first field that differs.
	Kind      string `json:"kind"`
	Count     int    `json:"count"`
	Call      int    `json:"call"`
	Request   string `json:"request"`
	Reference string `json:"reference"`
	Candidate string `json:"candidate"`
}

type run struct {
	report
	// The reference, then the candidate.
	servers  [2]*server
	generate *generator
	// Once the servers hold different data, further differences say nothing new.
	diverged bool
}

func main() {
	reference := flag.String("reference", "", "host:port of a fresh etcd")
	candidate := flag.String("candidate", "", "host:port of the fresh server under test")
	seed := flag.Uint64("seed", 1, "seed of the call sequence")
	calls := flag.Int("calls", 20_000, "minimum number of calls")
	flag.Parse()

	r := &run{
		report:   report{Errors: map[string]int{}, Differences: []*difference{}},
		servers:  [2]*server{connect(*reference), connect(*candidate)},
		generate: newGenerator(*seed),
	}
	for r.Calls < *calls && !r.diverged {
		r.episode()
	}
	for _, last := range r.generate.shortLeases() {
		r.send(last)
	}
	if err := json.NewEncoder(os.Stdout).Encode(r.report); err != nil {
		log.Fatal(err)
	}
}

func (r *run) episode() {
	plan := r.generate.watchPlan()
	open := onBoth(r.servers, func(s *server) *watches { return openWatches(s, plan) })
	defer open[0].close()
	defer open[1].close()
	for i := 0; (i < episodeCalls || r.generate.revision < plan.lastStart()) && !r.diverged; i++ {
		r.send(r.generate.call())
	}
	if r.diverged {
		return
	}
	seen := onBoth(open, func(w *watches) []observation { return w.finish(r.generate.revision) })
	r.compareWatches(seen[0], seen[1])
	r.send(r.generate.everything())
	for _, compaction := range r.generate.compactions() {
		r.send(compaction)
	}
}

func (r *run) send(c call) {
	if r.diverged {
		return
	}
	outcomes := onBoth(r.servers, func(s *server) outcome { return s.send(c) })
	r.Calls++
	name := c.method.name
	if c.json != nil {
		r.GatewayCalls++
		name += " (JSON)"
	}
	if message, failed := outcomes[0].errorMessage(); failed {
		r.Errors[message]++
	}
	for _, o := range outcomes {
		normalize(c.request, o.message())
	}
	r.generate.observe(c, outcomes[0])
	r.compare(name, c.String, tree(outcomes[0]), tree(outcomes[1]))
	if expected, actual := outcomes[0].revision(), outcomes[1].revision(); expected != actual && c.method.writes {
		r.diverged = true
	}
}

func (r *run) compareWatches(expected, actual []observation) {
	for i, reference := range expected {
		if reference.Problem != "" {
			log.Fatalf("the reference failed on the watch %s: %s", reference.request, reference.Problem)
		}
		r.Watches++
		r.Events += len(reference.Events)
		request := func() string { return reference.request }
		r.compare(reference.name, request, treeOf(reference), treeOf(actual[i]))
		// A stream that hangs would cost a timeout in every episode.
		r.diverged = r.diverged || actual[i].Problem != ""
	}
}

func (r *run) compare(name string, request func() string, reference, candidate tree) {
	found := firstMismatch(reference, candidate)
	if found == nil {
		return
	}
	kind := name + " " + found.field
	if message, failed := outcome(reference).errorMessage(); failed {
		kind += " of " + message
	}
	for _, known := range r.Differences {
		if known.Kind == kind {
			known.Count++
			return
		}
	}
	r.Differences = append(r.Differences, &difference{
		Kind:      kind,
		Count:     1,
		Call:      r.Calls,
		Request:   abbreviate(request()),
		Reference: fmt.Sprintf("%s in %s", show(found.reference), show(found.referenceParent)),
		Candidate: fmt.Sprintf("%s in %s", show(found.candidate), show(found.candidateParent)),
	})
	r.diverged = r.diverged || len(r.Differences) == differencesMax
}

func onBoth[In, Out any](inputs [2]In, action func(In) Out) (outputs [2]Out) {
	var group sync.WaitGroup
	group.Go(func() { outputs[0] = action(inputs[0]) })
	outputs[1] = action(inputs[1])
	group.Wait()
	return outputs
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}
