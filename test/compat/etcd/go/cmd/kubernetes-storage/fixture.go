package main

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.uber.org/zap"
	"k8s.io/apimachinery/pkg/api/apitesting"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/apis/example"
	examplev1 "k8s.io/apiserver/pkg/apis/example/v1"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3"
	suite "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/utils/clock"
)

const (
	// The suite expects this prefix on stored values.
	valuePrefix = "test!"
	podsPrefix  = "/pods/"
)

var pods = schema.GroupResource{Resource: "pods"}

// A fixture is Kubernetes' own etcd store, with the hooks that the suite's functions take as arguments.
type fixture struct {
	storage.Interface
	client      *kubernetes.Client
	reads       *suite.KVRecorder
	lists       *suite.KubernetesRecorder
	codec       *faultyCodec
	prefixer    *suite.PrefixTransformer
	transformer *replaceableTransformer
	// The version of the key through which API servers coordinate compactions.
	compactions int64
}

func newFixture(t *testing.T, endpoints []string) *fixture {
	client, err := kubernetes.New(etcd.Config{Endpoints: endpoints, DialTimeout: wait.ForeverTestTimeout, Logger: zap.NewNop()})
	require.NoError(t, err)
	f := &fixture{client: client, prefixer: suite.NewPrefixTransformer([]byte(valuePrefix), false)}
	f.lists = suite.NewKubernetesRecorder(client.Kubernetes)
	f.reads = suite.NewKVRecorder(client.KV, f.lists)
	client.KV, client.Kubernetes = f.reads, f.lists
	f.transformer = &replaceableTransformer{}
	f.transformer.replace(f.prefixer)

	scheme := runtime.NewScheme()
	meta.AddToGroupVersion(scheme, meta.SchemeGroupVersion)
	require.NoError(t, example.AddToScheme(scheme))
	require.NoError(t, examplev1.AddToScheme(scheme))
	f.codec = &faultyCodec{Codec: apitesting.TestCodec(serializer.NewCodecFactory(scheme), examplev1.SchemeGroupVersion)}

	// The default would extend each TTL by more than the tests wait for an expiry.
	leases := etcd3.NewDefaultLeaseManagerConfig()
	leases.ReuseDurationSeconds = 1
	versioner := storage.APIObjectVersioner{}
	f.Interface, err = etcd3.New(client, etcd3.NewCompactor(client.Client, 0, clock.RealClock{}, nil), f.codec,
		func() runtime.Object { return &example.Pod{} }, func() runtime.Object { return &example.PodList{} },
		"", podsPrefix, pods, f.transformer, leases, etcd3.NewDefaultDecoder(f.codec, versioner), versioner)
	require.NoError(t, err)
	return f
}

func (f *fixture) UpdateTransformer(modify suite.TransformerModifier) (restore func()) {
	return f.transformer.replace(modify(f.transformer.get()))
}

func (f *fixture) UpdatePrefixTransformer(modify suite.PrefixTransformerModifier) (restore func()) {
	return f.transformer.replace(modify(suite.NewPrefixTransformer([]byte(valuePrefix), false)))
}

func (f *fixture) increaseRevision(ctx context.Context, t *testing.T) int64 {
	response, err := f.client.KV.Put(ctx, "unrelated", "value")
	require.NoError(t, err)
	return response.Header.Revision
}

// Compacts as an API server does, and waits until the store's watch has reported it.
func (f *fixture) compact(ctx context.Context, t *testing.T, resourceVersion string) {
	revision, err := strconv.ParseInt(resourceVersion, 10, 64)
	require.NoError(t, err)
	f.compactions, _, _, err = etcd3.Compact(ctx, f.client.Client, f.compactions, revision)
	require.NoError(t, err)
	require.Eventually(t, func() bool { return f.CompactRevision() == revision }, wait.ForeverTestTimeout, 20*time.Millisecond)
}

func (f *fixture) keys(ctx context.Context) (keys []string, err error) {
	response, err := f.client.KV.Get(ctx, podsPrefix, etcd.WithPrefix(), etcd.WithKeysOnly())
	if err != nil {
		return nil, err
	}
	for _, entry := range response.Kvs {
		keys = append(keys, string(entry.Key))
	}
	return keys, nil
}

// Checks that the key holds a pod without the fields that the store derives on reading.
func (f *fixture) checkStored(ctx context.Context, t *testing.T, key string) {
	response, err := f.client.KV.Get(ctx, key)
	require.NoError(t, err)
	require.Len(t, response.Kvs, 1)
	var pod example.Pod
	encoded := strings.TrimPrefix(string(response.Kvs[0].Value), valuePrefix)
	require.NoError(t, runtime.DecodeInto(f.codec, []byte(encoded), &pod))
	require.Empty(t, pod.ResourceVersion)
	require.Empty(t, pod.SelfLink)
}

// Checks that a list decoded `objects` objects in the fewest pages. The store doubles the page size after each page.
func (f *fixture) checkReads(t *testing.T, pageSize, objects uint64) {
	require.Equal(t, objects, f.prefixer.GetReadsAndReset(), "decoded objects")
	pages := uint64(1)
	for read := pageSize; pageSize > 0 && read < objects; pages++ {
		read += pageSize << pages
	}
	require.Equal(t, pages, f.reads.GetReadsAndReset()+f.reads.GetStreamReadsAndReset(), "pages")
}
