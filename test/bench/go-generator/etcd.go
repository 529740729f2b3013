package main

import (
	"context"
	"errors"

	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

type etcdSession struct{ client *etcd.Client }

func openEtcd(ctx context.Context, endpoints []string) (session, error) {
	for _, endpoint := range endpoints {
		client, err := etcd.New(etcd.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})
		if err != nil {
			return nil, err
		}
		status, err := client.Status(ctx, endpoint)
		if err != nil {
			return nil, err
		}
		if status.Leader == status.Header.MemberId {
			return etcdSession{client}, nil
		}
		client.Close()
	}
	return nil, errors.New("no etcd member is the leader")
}

func (s etcdSession) set(ctx context.Context, key, value string) error {
	_, err := s.client.Put(ctx, key, value)
	return err
}

func (s etcdSession) get(ctx context.Context, key string) (revision, error) {
	response, err := s.client.Get(ctx, key)
	if err != nil || len(response.Kvs) == 0 {
		return 0, err
	}
	return revision(response.Kvs[0].ModRevision), nil
}

func (s etcdSession) localGet(ctx context.Context, key string) error {
	_, err := s.client.Get(ctx, key, etcd.WithSerializable())
	return err
}

func (s etcdSession) swap(ctx context.Context, key, value string, expected revision) (bool, revision, error) {
	unchanged := etcd.Compare(etcd.ModRevision(key), "=", int64(expected))
	response, err := s.client.Txn(ctx).If(unchanged).Then(etcd.OpPut(key, value)).Else(etcd.OpGet(key)).Commit()
	if err != nil {
		return false, 0, err
	}
	if response.Succeeded {
		return true, revision(response.Header.Revision), nil
	}
	if found := response.Responses[0].GetResponseRange().Kvs; len(found) > 0 {
		return false, revision(found[0].ModRevision), nil
	}
	return false, 0, nil
}

func (s etcdSession) fill(ctx context.Context, entries map[string]string) error {
	var puts []etcd.Op
	for key, value := range entries {
		puts = append(puts, etcd.OpPut(key, value))
	}
	_, err := s.client.Txn(ctx).Then(puts...).Commit()
	return err
}
