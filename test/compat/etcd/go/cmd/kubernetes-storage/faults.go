package main

import (
	"context"
	"errors"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/storage/etcd3"
	"k8s.io/apiserver/pkg/storage/value"
)

// Some of the suite's tests match on this text.
var errInjected = errors.New("bits flipped")

type faultyCodec struct {
	runtime.Codec
	failing atomic.Bool
}

func (c *faultyCodec) Decode(data []byte, defaults *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	if c.failing.Load() {
		return nil, nil, errInjected
	}
	return c.Codec.Decode(data, defaults, into)
}

// The store's transformer is private, so tests replace the one behind this wrapper.
type replaceableTransformer struct {
	current atomic.Pointer[value.Transformer]
	failing atomic.Bool
}

func (r *replaceableTransformer) get() value.Transformer { return *r.current.Load() }

func (r *replaceableTransformer) replace(next value.Transformer) (restore func()) {
	previous := r.current.Swap(&next)
	return func() { r.current.Store(previous) }
}

func (r *replaceableTransformer) TransformFromStorage(ctx context.Context, data []byte, about value.Context) ([]byte, bool, error) {
	if r.failing.Load() {
		return nil, false, errInjected
	}
	return r.get().TransformFromStorage(ctx, data, about)
}

func (r *replaceableTransformer) TransformToStorage(ctx context.Context, data []byte, about value.Context) ([]byte, error) {
	return r.get().TransformToStorage(ctx, data, about)
}

// The type of this error is private too. The store's public wrapper makes one from any failed transformation.
func corruptObjectError() error {
	broken := &replaceableTransformer{}
	broken.failing.Store(true)
	_, _, err := etcd3.WithCorruptObjErrorHandlingTransformer(broken).TransformFromStorage(context.Background(), nil, nil)
	return err
}
