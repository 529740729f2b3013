package main

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

const gatewayPercent = 15

var (
	// A key is a group and a name. The names include characters whose order differs between UTF-8 and UTF-16, and one
	// group begins with a byte order mark, which text decoders like to drop.
	groups = []string{"/registry/", "a/", "a0", "é/", "\ufeffk/"}
	names  = []string{"", "\x01", "a", "a/b", "ab", "b", "z\x7f", "ü", "\ud7ff", "\ufffd", "😀", "\U0010ffff"}
	// Appending one of these to a key gives a range bound that is not a valid key.
	boundSuffixes = []string{"\x00", "\x00a", "\x80", "\xc3", "\xed\xa0\x80", "\xef\xbf", "\xf0\x9f", "\xf4\x90", "\xff"}
	values        = []string{"", "0", "1", "10", "v", `{"a":1}`, "\x00", "\xff\xfe", "\ufeffv", "\ufffd", "😀"}
	leaseIDs      = []int64{1, 2, 255, 1 << 32, 1<<53 + 1, math.MaxInt64, -7}

	quotedInteger = regexp.MustCompile(`"(ID|TTL|lease|limit|version|\w*[rR]evision)":\s*"(-?\d+)"`)
)

// A generator makes requests from its seed and from the reference's responses, which the seed determines too.
type generator struct {
	*rand.Rand
	revision, compacted int64
	// Entries of the latest non-empty range. Comparisons use them, so that equality often holds.
	recent []tree
}

func newGenerator(seed uint64) *generator {
	return &generator{Rand: rand.New(rand.NewPCG(seed, 0)), revision: 1}
}

func (g *generator) observe(c call, reference outcome) {
	g.revision = max(g.revision, reference.revision())
	if compaction, is := c.request.(*pb.CompactionRequest); is && reference.message() != nil {
		g.compacted = compaction.Revision
	}
	if entries := children(reference.message(), "kvs"); len(entries) > 0 {
		g.recent = entries
	}
}

func (g *generator) percent(share int) bool { return g.IntN(100) < share }

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) call() call {
	switch roll := g.IntN(100); {
	case roll < 27:
		request := g.rangeRequest()
		if g.percent(1) {
			request.Revision = -1
		}
		return g.route(rangeMethod, request)
	case roll < 52:
		return g.route(putMethod, g.put())
	case roll < 58:
		return g.route(deleteMethod, g.deleteRange())
	case roll < 84:
		return g.route(txnMethod, g.txn(0))
	case roll < 88:
		return g.invalid()
	case roll < 92:
		// No lease expires during a run.
		ttl := pick[int64](g, 3600, 86_400, 365*86_400)
		return g.route(grantMethod, &pb.LeaseGrantRequest{ID: g.lease(), TTL: ttl})
	case roll < 93:
		return g.route(revokeMethod, &pb.LeaseRevokeRequest{ID: g.lease()})
	case roll < 95:
		return g.route(keepAliveMethod, &pb.LeaseKeepAliveRequest{ID: g.lease()})
	case roll < 99:
		return g.route(timeToLiveMethod, &pb.LeaseTimeToLiveRequest{ID: g.lease(), Keys: g.percent(70)})
	}
	return g.route(leasesMethod, &pb.LeaseLeasesRequest{})
}

func (g *generator) route(m *method, request proto.Message) call {
	if g.percent(gatewayPercent) {
		return call{m, request, g.json(request)}
	}
	return call{m, request, nil}
}

// Encodes a request in one of the spellings that the gateway accepts.
func (g *generator) json(request proto.Message) []byte {
	options := protojson.MarshalOptions{
		UseProtoNames:     g.percent(50),
		UseEnumNumbers:    g.percent(30),
		EmitDefaultValues: g.percent(20),
	}
	body := must(options.Marshal(request))
	if g.percent(50) {
		return quotedInteger.ReplaceAll(body, []byte(`"$1":$2`))
	}
	return body
}

func (g *generator) key() []byte { return []byte(pick(g, groups...) + pick(g, names...)) }

func (g *generator) lease() int64 { return pick(g, leaseIDs...) }

func (g *generator) value() []byte {
	switch roll := g.IntN(1000); {
	case roll == 0:
		return bytes.Repeat([]byte{byte(g.Uint32())}, 70_000)
	case roll < 300:
		return fmt.Appendf(nil, "value %d", g.Uint32())
	}
	return []byte(pick(g, values...))
}

// A revision that is usually readable, and sometimes just beyond either end of the history.
func (g *generator) someRevision() int64 {
	switch roll := g.IntN(100); {
	case roll < 15:
		return max(1, g.compacted+g.Int64N(3)-1)
	case roll < 30:
		return max(1, g.revision+g.Int64N(3)-1)
	case roll < 65:
		return max(1, g.revision-g.Int64N(60))
	}
	return max(1, g.compacted+g.Int64N(g.revision-g.compacted+1))
}

// A non-empty interval within one group, and so of at most 12 keys. An empty end selects a single key.
func (g *generator) narrowInterval() (key, end []byte) {
	group := pick(g, groups...)
	switch roll := g.IntN(100); {
	case roll < 45:
		return g.key(), nil
	case roll < 75:
		end = []byte(group)
		end[len(end)-1]++
		return []byte(group), end
	}
	key, end = g.bound(group), g.bound(group)
	switch bytes.Compare(key, end) {
	case 0:
		return key, append(end, 0)
	case 1:
		return end, key
	}
	return key, end
}

func (g *generator) bound(group string) []byte {
	if g.percent(40) {
		return []byte(group + pick(g, "", pick(g, names...)) + pick(g, boundSuffixes...))
	}
	return []byte(group + pick(g, names...))
}

// Any interval: also open-ended, empty or reversed.
func (g *generator) interval() (key, end []byte) {
	switch roll := g.IntN(100); {
	case roll < 75:
		return g.narrowInterval()
	case roll < 80:
		return []byte{0}, []byte{0}
	case roll < 87:
		return g.bound(pick(g, groups...)), []byte{0}
	}
	return g.bound(pick(g, groups...)), g.bound(pick(g, groups...))
}

func (g *generator) rangeRequest() *pb.RangeRequest {
	request := &pb.RangeRequest{Serializable: g.percent(20), KeysOnly: g.percent(15), CountOnly: g.percent(8)}
	request.Key, request.RangeEnd = g.interval()
	if g.percent(40) {
		request.SortOrder = pb.RangeRequest_SortOrder(g.IntN(3))
		request.SortTarget = pb.RangeRequest_SortTarget(g.IntN(5))
	}
	if request.SortTarget != pb.RangeRequest_KEY {
		// etcd's sort is stable for up to 12 entries only. Beyond that, the order of ties is arbitrary.
		request.Key, request.RangeEnd = g.narrowInterval()
	}
	if g.percent(35) {
		request.Limit = pick[int64](g, 1, 1, 2, 3, 5, 11, 1000, math.MaxInt64, -1)
	}
	if g.percent(30) {
		request.Revision = g.someRevision()
	}
	filters := []*int64{&request.MinModRevision, &request.MaxModRevision, &request.MinCreateRevision, &request.MaxCreateRevision}
	for _, filter := range filters {
		if g.percent(7) {
			*filter = g.someRevision()
		}
	}
	return request
}

func (g *generator) everything() call {
	return g.route(rangeMethod, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
}

func (g *generator) put() *pb.PutRequest {
	request := &pb.PutRequest{Key: g.key(), PrevKv: g.percent(40), IgnoreValue: g.percent(5), IgnoreLease: g.percent(5)}
	if !request.IgnoreValue {
		request.Value = g.value()
	}
	if !request.IgnoreLease && g.percent(20) {
		request.Lease = g.lease()
	}
	return request
}

func (g *generator) deleteRange() *pb.DeleteRangeRequest {
	request := &pb.DeleteRangeRequest{Key: g.key(), PrevKv: g.percent(50)}
	if g.percent(30) {
		request.Key, request.RangeEnd = g.interval()
	}
	return request
}

func (g *generator) txn(depth int) *pb.TxnRequest {
	request := &pb.TxnRequest{Success: g.branch(depth), Failure: g.branch(depth)}
	for range pick(g, 0, 1, 1, 1, 2, 3) {
		request.Compare = append(request.Compare, g.comparison())
	}
	return request
}

// etcd's check for overlapping writes is wrong for sibling transactions and for open-ended or empty deletes, so a
// branch has none of these.
func (g *generator) branch(depth int) (operations []*pb.RequestOp) {
	mayNest := depth < 3
	for range g.IntN(5) {
		switch roll := g.IntN(100); {
		case roll < 15 && mayNest:
			mayNest = false
			operations = append(operations, txnOp(g.txn(depth+1)))
		case roll < 50:
			operations = append(operations, rangeOp(g.rangeRequest()))
		case roll < 90:
			operations = append(operations, putOp(g.put()))
		default:
			request := &pb.DeleteRangeRequest{Key: g.key(), PrevKv: g.percent(50)}
			if g.percent(50) {
				request.Key, request.RangeEnd = g.narrowInterval()
			}
			operations = append(operations, deleteOp(request))
		}
	}
	return operations
}

func (g *generator) comparison() *pb.Compare {
	c := &pb.Compare{Result: pb.Compare_CompareResult(g.IntN(4)), Target: pb.Compare_CompareTarget(g.IntN(5))}
	c.Key, c.RangeEnd = g.interval()
	value, version, lease := g.value(), g.Int64N(4), pick(g, 0, g.lease())
	created, modified := pick(g, 0, g.someRevision()), pick(g, 0, g.someRevision())
	if len(g.recent) > 0 && g.percent(50) {
		entry := pick(g, g.recent...)
		c.Key, c.RangeEnd, value = decoded(entry["key"]), nil, decoded(entry["value"])
		version, lease = integer(entry["version"]), integer(entry["lease"])
		created, modified = integer(entry["create_revision"]), integer(entry["mod_revision"])
	}
	operand := c.Target
	if g.percent(3) {
		// etcd reads an operand of another target as zero.
		operand = pb.Compare_CompareTarget(g.IntN(6))
	}
	switch operand {
	case pb.Compare_VERSION:
		c.TargetUnion = &pb.Compare_Version{Version: version}
	case pb.Compare_CREATE:
		c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: created}
	case pb.Compare_MOD:
		c.TargetUnion = &pb.Compare_ModRevision{ModRevision: modified}
	case pb.Compare_VALUE:
		c.TargetUnion = &pb.Compare_Value{Value: value}
	case pb.Compare_LEASE:
		c.TargetUnion = &pb.Compare_Lease{Lease: lease}
	}
	return c
}

func decoded(field any) []byte {
	text, _ := field.(string)
	return must(base64.StdEncoding.DecodeString(text))
}

func (g *generator) compactions() (calls []call) {
	for range g.IntN(3) {
		calls = append(calls, g.route(compactMethod, &pb.CompactionRequest{Revision: g.someRevision(), Physical: g.percent(30)}))
	}
	return calls
}

// Grants with a TTL near the minimum. These leases expire soon, so they must be the last calls of a run.
func (g *generator) shortLeases() (calls []call) {
	for i, ttl := range []int64{-1, 0, 1, 2, 3} {
		calls = append(calls, g.route(grantMethod, &pb.LeaseGrantRequest{ID: int64(1000 + i), TTL: ttl}))
	}
	return calls
}

func rangeOp(request *pb.RangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: request}}
}

func putOp(request *pb.PutRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: request}}
}

func deleteOp(request *pb.DeleteRangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: request}}
}

func txnOp(request *pb.TxnRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: request}}
}
