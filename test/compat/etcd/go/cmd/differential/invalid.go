package main

import (
	"math"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// etcd's default limit on the operations of a branch, including those of the enclosing branches.
const txnOpsMax = 128

// A call that is invalid, or just within a limit.
func (g *generator) invalid() call {
	switch g.IntN(8) {
	case 0:
		return g.route(rangeMethod, g.invalidRange())
	case 1:
		return g.route(putMethod, g.invalidPut())
	case 2:
		return g.route(deleteMethod, &pb.DeleteRangeRequest{RangeEnd: pick(g, nil, g.key())})
	case 3:
		return g.route(grantMethod, &pb.LeaseGrantRequest{ID: g.lease(), TTL: pick[int64](g, 9_000_000_001, math.MaxInt64)})
	case 4:
		return pick(g,
			g.route(revokeMethod, &pb.LeaseRevokeRequest{}),
			g.route(keepAliveMethod, &pb.LeaseKeepAliveRequest{}),
			g.route(timeToLiveMethod, &pb.LeaseTimeToLiveRequest{}),
			g.route(compactMethod, &pb.CompactionRequest{Revision: math.MaxInt64}))
	}
	request := g.invalidTxn()
	if g.percent(30) {
		request = &pb.TxnRequest{Success: []*pb.RequestOp{txnOp(request)}}
	}
	if g.percent(50) {
		request.Success, request.Failure = request.Failure, request.Success
	}
	return g.route(txnMethod, request)
}

func (g *generator) invalidRange() *pb.RangeRequest {
	return pick(g,
		&pb.RangeRequest{},
		&pb.RangeRequest{RangeEnd: g.key()},
		&pb.RangeRequest{Key: g.key(), SortOrder: 3},
		&pb.RangeRequest{Key: g.key(), SortTarget: 5},
		&pb.RangeRequest{Key: g.key(), Revision: math.MaxInt64})
}

func (g *generator) invalidPut() *pb.PutRequest {
	return pick(g,
		&pb.PutRequest{Value: g.value()},
		&pb.PutRequest{Key: g.key(), Value: []byte("v"), IgnoreValue: true},
		&pb.PutRequest{Key: g.key(), Lease: g.lease(), IgnoreLease: true},
		&pb.PutRequest{Key: []byte("absent"), IgnoreValue: true, Lease: pick[int64](g, 0, 404)},
		&pb.PutRequest{Key: g.key(), Lease: 404})
}

func (g *generator) invalidTxn() *pb.TxnRequest {
	key := g.key()
	put := putOp(&pb.PutRequest{Key: key, Value: g.value()})
	nearLimit := txnOpsMax - 1 + g.IntN(3)
	switch g.IntN(10) {
	case 0:
		return &pb.TxnRequest{Compare: []*pb.Compare{{}}}
	case 1:
		return &pb.TxnRequest{Compare: slices.Repeat([]*pb.Compare{{Key: key}}, nearLimit)}
	case 2:
		count := rangeOp(&pb.RangeRequest{Key: key, CountOnly: true})
		return &pb.TxnRequest{Success: slices.Repeat([]*pb.RequestOp{count}, nearLimit)}
	case 3:
		// Both branches may write the same key.
		return &pb.TxnRequest{Success: []*pb.RequestOp{put}, Failure: []*pb.RequestOp{put}}
	}
	second := pick(g,
		put,
		deleteOp(&pb.DeleteRangeRequest{Key: key}),
		txnOp(&pb.TxnRequest{Failure: []*pb.RequestOp{put}}),
		rangeOp(g.invalidRange()),
		putOp(g.invalidPut()),
		deleteOp(&pb.DeleteRangeRequest{}),
		&pb.RequestOp{})
	return &pb.TxnRequest{Success: []*pb.RequestOp{put, second}}
}
