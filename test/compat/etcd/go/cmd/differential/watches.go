package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// etcd ignores a progress request while a watch is catching up, so the request is repeated.
const progressInterval = 20 * time.Millisecond

// The watches of one episode.
type watchPlan struct {
	// These share one stream. They start in the past, at present or in the near future, and some are invalid.
	shared []*pb.WatchCreateRequest
	// The first shared watch, as the body of a gateway request.
	json []byte
	// This watch starts before the compacted revision. It has its own stream, because etcd sends no progress responses
	// on a stream with such a watch. It is nil until there is such a revision.
	compacted *pb.WatchCreateRequest
}

func (g *generator) watchPlan() (plan watchPlan) {
	for i := range 8 {
		request := &pb.WatchCreateRequest{PrevKv: g.percent(50), Fragment: g.percent(20)}
		request.Key, request.RangeEnd = g.interval()
		if g.percent(75) {
			request.StartRevision = max(g.compacted, g.someRevision()+pick[int64](g, 0, 0, 0, 5))
		}
		for _, filter := range []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT, pb.WatchCreateRequest_NODELETE} {
			if g.percent(20) {
				request.Filters = append(request.Filters, filter)
			}
		}
		if g.percent(25) {
			request.WatchId = pick[int64](g, 1, 3, 100, 1<<53+1)
		}
		switch {
		case i == 0:
			request.Key, request.RangeEnd = g.narrowInterval()
		case i == 1:
			request.Key, request.RangeEnd, request.Filters = pick(g, nil, []byte{0}), []byte{0}, nil
		case g.percent(3):
			request.StartRevision = -1
		}
		plan.shared = append(plan.shared, request)
	}
	plan.json = g.json(createRequest(plan.shared[0]))
	if g.compacted > 1 {
		plan.compacted = &pb.WatchCreateRequest{Key: g.key(), StartRevision: pick(g, 1, g.compacted-1)}
	}
	return plan
}

func (p watchPlan) lastStart() (revision int64) {
	for _, request := range p.shared {
		revision = max(revision, request.StartRevision)
	}
	return revision
}

func createRequest(request *pb.WatchCreateRequest) *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}
}

// Everything that one watch received. Servers may batch events differently, so the events are flattened.
type observation struct {
	name, request string
	Created       tree   `json:"created"`
	Events        []tree `json:"events"`
	Canceled      tree   `json:"canceled"`
	// A broken stream, or a violation of the rules for batches and progress responses.
	Problem string `json:"problem"`
}

func (o *observation) fail(format string, arguments ...any) {
	if o.Problem == "" {
		o.Problem = fmt.Sprintf(format, arguments...)
	}
}

// Adds a response to the observation. `progress` is the revision of the stream's latest progress response.
func (o *observation) add(response tree, progress int64) {
	normalizeHeader(response)
	events := children(response, "events")
	switch {
	case response["created"] == true:
		o.Created = response
	case response["canceled"] == true:
		if response["compact_revision"] != nil {
			// This response has the header of an event response that covers no revision.
			delete(response, "header")
		}
		o.Canceled = response
	case len(events) > 0:
		first, last := revisionOf(events[0]), revisionOf(events[len(events)-1])
		if header := integer(child(response, "header")["revision"]); header < last {
			o.fail("a response with header revision %d has an event of revision %d", header, last)
		}
		if first <= progress {
			o.fail("an event of revision %d follows a progress response for revision %d", first, progress)
		}
		if len(o.Events) > 0 && revisionOf(o.Events[len(o.Events)-1]) == first {
			o.fail("revision %d is split between two responses", first)
		}
		o.Events = append(o.Events, events...)
	}
}

func revisionOf(event tree) int64 { return integer(child(event, "kv")["mod_revision"]) }

// A stream reads responses in the background. An error closes the channel.
type stream struct {
	responses chan tree
	err       error
	send      func(*pb.WatchRequest) error
}

func readStream(ctx context.Context, receive func() (tree, error)) *stream {
	s := &stream{responses: make(chan tree, 4096)}
	go func() {
		defer close(s.responses)
		for {
			var response tree
			if response, s.err = receive(); s.err != nil {
				return
			}
			select {
			case s.responses <- response:
			case <-ctx.Done():
				return
			}
		}
	}()
	return s
}

func grpcStream(ctx context.Context, s *server) *stream {
	client := must(pb.NewWatchClient(s.connection).Watch(ctx))
	opened := readStream(ctx, func() (tree, error) {
		response, err := client.Recv()
		return messageTree(response), err
	})
	opened.send = client.Send
	return opened
}

func gatewayStream(ctx context.Context, s *server, body []byte) *stream {
	decoder := json.NewDecoder(must(s.post(ctx, "watch", body)).Body)
	return readStream(ctx, func() (tree, error) {
		var line tree
		if err := decoder.Decode(&line); err != nil {
			return nil, err
		}
		if child(line, "result") == nil {
			return nil, fmt.Errorf("the gateway sent %s", show(line))
		}
		return child(line, "result"), nil
	})
}

// Passes responses to `handle` until `done` holds. If `poll` is set, it is sent repeatedly meanwhile.
func (s *stream) readUntil(done func() bool, handle func(tree), poll *pb.WatchRequest) error {
	timeout, ticks := time.After(callTimeout), time.Tick(progressInterval)
	s.request(poll)
	for !done() {
		select {
		case response, isOpen := <-s.responses:
			if !isOpen {
				return fmt.Errorf("the stream ended: %w", s.err)
			}
			handle(response)
		case <-ticks:
			s.request(poll)
		case <-timeout:
			return fmt.Errorf("an expected response did not arrive within %v", callTimeout)
		}
	}
	return nil
}

func (s *stream) request(request *pb.WatchRequest) {
	if request != nil {
		// The receiving side reports the error of a broken stream.
		_ = s.send(request)
	}
}

// The open watches of one episode on one server.
type watches struct {
	close                           context.CancelFunc
	shared, gateway, compacted      *stream
	ofShared                        []*observation
	ofGateway, ofCompacted, current *observation
	byID                            map[int64]*observation
	progress                        int64
}

// Returns once the server has confirmed every watch, so that watches from the present start at a known revision.
func openWatches(s *server, plan watchPlan) *watches {
	ctx, cancel := context.WithCancel(context.Background())
	w := &watches{close: cancel, shared: grpcStream(ctx, s), byID: map[int64]*observation{}}
	for _, request := range plan.shared {
		o := &observation{name: "Watch", request: show(messageTree(request))}
		w.ofShared, w.current = append(w.ofShared, o), o
		w.shared.request(createRequest(request))
		w.readShared(func() bool { return o.Created != nil }, nil)
	}
	w.gateway = gatewayStream(ctx, s, plan.json)
	w.ofGateway = &observation{name: "Watch (JSON)", request: string(plan.json)}
	w.ofGateway.read(w.gateway, func() bool { return w.ofGateway.Created != nil })
	if plan.compacted != nil {
		w.compacted = grpcStream(ctx, s)
		w.compacted.request(createRequest(plan.compacted))
		w.ofCompacted = &observation{name: "Watch (compacted)", request: show(messageTree(plan.compacted))}
		w.ofCompacted.read(w.compacted, func() bool { return w.ofCompacted.Created != nil })
	}
	return w
}

func (o *observation) read(s *stream, done func() bool) {
	if err := s.readUntil(done, func(response tree) { o.add(response, 0) }, nil); err != nil {
		o.fail("%v", err)
	}
}

func (w *watches) readShared(done func() bool, poll *pb.WatchRequest) {
	if err := w.shared.readUntil(done, w.dispatch, poll); err != nil {
		w.current.fail("%v", err)
	}
}

func (w *watches) dispatch(response tree) {
	id := integer(response["watch_id"])
	switch {
	case response["created"] == true:
		w.current.add(response, w.progress)
		if response["canceled"] != true {
			w.byID[id] = w.current
		}
	case id == -1:
		w.progress = integer(child(response, "header")["revision"])
	case w.byID[id] == nil:
		w.current.fail("a response names the unknown watch %d", id)
	default:
		w.byID[id].add(response, w.progress)
	}
}

// Collects all events up to `revision`, which must be the server's current one, and cancels the watches.
func (w *watches) finish(revision int64) (all []observation) {
	progress := &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}
	w.readShared(func() bool { return w.progress >= revision }, &pb.WatchRequest{RequestUnion: progress})
	for id, o := range w.byID {
		cancel := &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: id}}
		w.shared.request(&pb.WatchRequest{RequestUnion: cancel})
		w.readShared(func() bool { return o.Canceled != nil }, nil)
	}
	for _, o := range w.ofShared {
		all = append(all, *o)
	}
	w.ofGateway.read(w.gateway, func() bool { return len(w.ofGateway.Events) >= len(all[0].Events) })
	all = append(all, *w.ofGateway)
	if w.compacted != nil {
		w.ofCompacted.read(w.compacted, func() bool { return w.ofCompacted.Canceled != nil })
		all = append(all, *w.ofCompacted)
	}
	return all
}
