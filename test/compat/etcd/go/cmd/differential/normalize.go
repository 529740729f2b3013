package main

import (
	"cmp"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// Removes the parts of a response in which two correct servers may differ:
//
//   - cluster IDs, member IDs and terms;
//   - the headers of responses inside a transaction;
//   - leases in keys-only results, which etcd includes for some sort targets only;
//   - remaining TTLs, and the order of the lease list, which follows from them;
//   - the order of a lease's keys, which is random in etcd.
func normalize(request proto.Message, response tree) {
	normalizeHeader(response)
	switch request := request.(type) {
	case *pb.RangeRequest:
		normalizeRange(request, response)
	case *pb.TxnRequest:
		normalizeTxn(request, response)
	case *pb.LeaseTimeToLiveRequest:
		if remaining := integer(response["TTL"]); remaining > 0 && remaining <= integer(response["grantedTTL"]) {
			response["TTL"] = "at most the granted TTL"
		}
		sortList(response["keys"])
	case *pb.LeaseLeasesRequest:
		sortList(response["leases"])
	}
}

func normalizeHeader(response tree) {
	for _, field := range []string{"cluster_id", "member_id", "raft_term"} {
		delete(child(response, "header"), field)
	}
}

func normalizeRange(request *pb.RangeRequest, response tree) {
	if request.GetKeysOnly() {
		for _, entry := range children(response, "kvs") {
			delete(entry, "lease")
		}
	}
}

func normalizeTxn(request *pb.TxnRequest, response tree) {
	branch := request.GetFailure()
	if response["succeeded"] == true {
		branch = request.GetSuccess()
	}
	for i, result := range children(response, "responses") {
		for field := range result {
			delete(child(result, field), "header")
		}
		if i < len(branch) {
			normalizeRange(branch[i].GetRequestRange(), child(result, "response_range"))
			normalizeTxn(branch[i].GetRequestTxn(), child(result, "response_txn"))
		}
	}
}

func sortList(value any) {
	list, _ := value.([]any)
	slices.SortFunc(list, func(a, b any) int { return cmp.Compare(show(a), show(b)) })
}
