package main

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// ../clusters/nats.ts creates this bucket.
const (
	natsBucket = "bench"
	natsStream = "KV_" + natsBucket
)

type natsSession struct {
	connection *nats.Conn
	bucket     jetstream.KeyValue
}

func openNats(ctx context.Context, endpoints []string) (session, error) {
	for _, endpoint := range endpoints {
		connection, err := nats.Connect(endpoint)
		if err != nil {
			return nil, err
		}
		api, err := jetstream.New(connection)
		if err != nil {
			return nil, err
		}
		stream, err := api.Stream(ctx, natsStream)
		if err != nil {
			return nil, err
		}
		cluster := stream.CachedInfo().Cluster
		if len(endpoints) == 1 || cluster != nil && cluster.Leader == connection.ConnectedServerName() {
			bucket, err := api.KeyValue(ctx, natsBucket)
			return natsSession{connection, bucket}, err
		}
		connection.Close()
	}
	return nil, errors.New("no NATS server leads the bucket's stream")
}

func (s natsSession) set(ctx context.Context, key, value string) error {
	_, err := s.bucket.PutString(ctx, key, value)
	return err
}

// The client's own Get may read from any replica, so this asks the stream's leader through the JetStream API.
func (s natsSession) get(ctx context.Context, key string) (revision, error) {
	request := `{"last_by_subj":"$KV.` + natsBucket + "." + key + `"}`
	reply, err := s.connection.RequestWithContext(ctx, "$JS.API.STREAM.MSG.GET."+natsStream, []byte(request))
	if err != nil {
		return 0, err
	}
	var response struct {
		Message struct {
			Seq  revision
			Data []byte
		}
		Error *jetstream.APIError
	}
	if err := json.Unmarshal(reply.Data, &response); err != nil {
		return 0, err
	}
	if response.Error != nil && response.Error.ErrorCode != jetstream.JSErrCodeMessageNotFound {
		return 0, response.Error
	}
	return response.Message.Seq, nil
}

func (s natsSession) localGet(ctx context.Context, key string) error {
	_, err := s.bucket.Get(ctx, key)
	return err
}

func (s natsSession) swap(ctx context.Context, key, value string, expected revision) (bool, revision, error) {
	updated, err := s.bucket.Update(ctx, key, []byte(value), uint64(expected))
	if err == nil {
		return true, revision(updated), nil
	}
	// The server also refuses an update while another update of the key is being replicated.
	var refusal *jetstream.APIError
	if !errors.As(err, &refusal) {
		return false, 0, err
	}
	current, err := s.get(ctx, key)
	return false, current, err
}

func (s natsSession) fill(ctx context.Context, entries map[string]string) (err error) {
	results := make(chan error, len(entries))
	for key, value := range entries {
		go func() { results <- s.set(ctx, key, value) }()
	}
	for range entries {
		err = errors.Join(err, <-results)
	}
	return err
}
