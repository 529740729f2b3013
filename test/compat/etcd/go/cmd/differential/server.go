package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// This timeout only ends a call that hangs.
const callTimeout = 30 * time.Second

type method struct {
	service, name, gatewayPath string
	response                   proto.Message
	// A write that fails on only one server, or gets different revisions, leaves the servers in different states.
	writes bool
}

var (
	rangeMethod      = &method{"KV", "Range", "kv/range", &pb.RangeResponse{}, false}
	putMethod        = &method{"KV", "Put", "kv/put", &pb.PutResponse{}, true}
	deleteMethod     = &method{"KV", "DeleteRange", "kv/deleterange", &pb.DeleteRangeResponse{}, true}
	txnMethod        = &method{"KV", "Txn", "kv/txn", &pb.TxnResponse{}, true}
	compactMethod    = &method{"KV", "Compact", "kv/compaction", &pb.CompactionResponse{}, true}
	grantMethod      = &method{"Lease", "LeaseGrant", "lease/grant", &pb.LeaseGrantResponse{}, true}
	revokeMethod     = &method{"Lease", "LeaseRevoke", "lease/revoke", &pb.LeaseRevokeResponse{}, true}
	keepAliveMethod  = &method{"Lease", "LeaseKeepAlive", "lease/keepalive", &pb.LeaseKeepAliveResponse{}, false}
	timeToLiveMethod = &method{"Lease", "LeaseTimeToLive", "lease/timetolive", &pb.LeaseTimeToLiveResponse{}, false}
	leasesMethod     = &method{"Lease", "LeaseLeases", "lease/leases", &pb.LeaseLeasesResponse{}, false}
)

type call struct {
	method  *method
	request proto.Message
	// If this body is set, the call goes through the JSON gateway.
	json []byte
}

func (c call) String() string {
	if c.json != nil {
		return string(c.json)
	}
	return string(must(canonical.Marshal(c.request)))
}

// An outcome has either the field "response" or the field "error". A gateway call also has "status".
type outcome tree

// The response message, without the wrapper that the gateway adds on streams.
func (o outcome) message() tree {
	response := child(o, "response")
	if result := child(response, "result"); result != nil {
		return result
	}
	return response
}

func (o outcome) errorMessage() (string, bool) {
	message, failed := child(o, "error")["message"].(string)
	return message, failed
}

// The revision in the response header, or 0 after an error.
func (o outcome) revision() int64 {
	return integer(child(o.message(), "header")["revision"])
}

func integer(value any) int64 {
	text, _ := value.(string)
	parsed, _ := strconv.ParseInt(text, 10, 64)
	return parsed
}

type server struct {
	address    string
	connection *grpc.ClientConn
	gateway    *http.Client
}

func connect(address string) *server {
	connection := must(grpc.NewClient(address,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20))))
	return &server{address, connection, &http.Client{Transport: &http.Transport{}}}
}

func (s *server) send(c call) outcome {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	if c.json != nil {
		return s.sendJSON(ctx, c)
	}
	// On the wire, a keep-alive stream with one request is the same as a unary call.
	response := c.method.response.ProtoReflect().New().Interface()
	err := s.connection.Invoke(ctx, "/etcdserverpb."+c.method.service+"/"+c.method.name, c.request, response)
	if err != nil {
		return outcome{"error": tree{"code": status.Code(err).String(), "message": status.Convert(err).Message()}}
	}
	return outcome{"response": messageTree(response)}
}

func (s *server) sendJSON(ctx context.Context, c call) outcome {
	response, err := s.post(ctx, c.method.gatewayPath, c.json)
	if err != nil {
		return outcome{"error": tree{"message": err.Error()}}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	var parsed tree
	if err == nil {
		err = json.Unmarshal(body, &parsed)
	}
	switch {
	case err != nil:
		return outcome{"status": response.StatusCode, "error": tree{"message": err.Error(), "body": string(body)}}
	case response.StatusCode != http.StatusOK:
		// Skerry also sends this copy of the message, as etcd 3.5 does.
		if message, ok := parsed["message"].(string); ok && parsed["error"] == message {
			delete(parsed, "error")
		}
		return outcome{"status": response.StatusCode, "error": parsed}
	}
	return outcome{"status": response.StatusCode, "response": parsed}
}

func (s *server) post(ctx context.Context, path string, body []byte) (*http.Response, error) {
	url := "http://" + s.address + "/v3/" + path
	request := must(http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body)))
	request.Header.Set("Content-Type", "application/json")
	return s.gateway.Do(request)
}
