package kubernetes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/apitesting"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apiserver/pkg/apis/example"
	examplev1 "k8s.io/apiserver/pkg/apis/example/v1"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/apiserver/pkg/storage/value"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/test/testcluster"
)

const (
	// storedPrefix is what the transformer puts before each object.
	storedPrefix = "test!"
	// otherKind is a kind of resource that the Store must never see.
	otherKind = "others"
	testLimit = 3 * time.Minute
)

// fixture is a Store with the hooks that Kubernetes' tests need.
type fixture struct {
	*Store
	codec       *breakableCodec
	prefixer    *storagetesting.PrefixTransformer
	transformer *replaceableTransformer
	others      atomic.Int64 // number of resources of otherKind
}

// newFixture starts three managers, and returns a Store whose client knows only one follower. Each test has a cluster of its own, since
// the tests count revisions, compact, and watch from the first revision.
func newFixture(ctx context.Context, t *testing.T, reportCorrupt bool) *fixture {
	t.Helper()
	cluster := testcluster.New(t, 3)
	follower := cluster.Followers()[0]
	term := checkFollower(t, follower)
	t.Cleanup(func() {
		if now := checkFollower(t, follower); now != term {
			t.Errorf("the term has changed from %d to %d, so %s may have been the leader", term, now, follower.Name)
		}
	})

	f := &fixture{
		codec:       &breakableCodec{Codec: podCodec(t)},
		prefixer:    storagetesting.NewPrefixTransformer([]byte(storedPrefix), false),
		transformer: &replaceableTransformer{},
	}
	f.transformer.replace(f.prefixer)
	var err error
	f.Store, err = New(ctx, follower.Client(), Config{
		Kind: "pods", NewObject: func() runtime.Object { return &example.Pod{} },
		Codec: f.codec, Transformer: f.transformer, ReportCorrupt: reportCorrupt,
	})
	if err != nil {
		t.Fatal(err)
	}
	others := &api.CreateExtensionRequest{Annotations: &api.Annotations{Name: otherKind}}
	if _, err := f.client.Control().CreateExtension(ctx, others); err != nil {
		t.Fatal(err)
	}
	return f
}

// checkFollower fails the test unless a member is a follower among three voters. It returns the term.
func checkFollower(t *testing.T, member *testcluster.Member) uint64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testcluster.Timeout) // the test's context has ended before its cleanup
	defer cancel()
	status, err := member.Client().Cluster().Status(ctx, &holdfast.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	voters, follows := 0, false
	for _, m := range status.Members {
		if m.Role == "voter" {
			voters++
			follows = follows || m.NodeID == member.NodeID && !m.Leader
		}
	}
	if voters != 3 || !follows {
		t.Fatalf("%s is not a follower among three voters: %v", member.Name, status.Members)
	}
	return status.Term
}

func podCodec(t *testing.T) runtime.Codec {
	t.Helper()
	scheme := runtime.NewScheme()
	metav1.AddToGroupVersion(scheme, metav1.SchemeGroupVersion)
	if err := errors.Join(example.AddToScheme(scheme), examplev1.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	return apitesting.TestCodec(serializer.NewCodecFactory(scheme), examplev1.SchemeGroupVersion)
}

// UpdateTransformer implements storagetesting.InterfaceWithTransformerOverride.
func (f *fixture) UpdateTransformer(modify storagetesting.TransformerModifier) (undo func()) {
	return f.transformer.replace(modify(f.prefixer))
}

// UpdatePrefixTransformer implements storagetesting.InterfaceWithPrefixTransformer.
func (f *fixture) UpdatePrefixTransformer(modify storagetesting.PrefixTransformerModifier) (undo func()) {
	return f.transformer.replace(modify(storagetesting.NewPrefixTransformer([]byte(storedPrefix), false)))
}

// advance creates one revision that changes no pod. The new resource has the name of a pod, so a selector that ignores kinds shows it.
func (f *fixture) advance(ctx context.Context, t *testing.T) int64 {
	t.Helper()
	name := nameOf(fmt.Sprintf("%sother/%d", f.prefix, f.others.Add(1)))
	request := &api.CreateResourceRequest{Kind: otherKind, Annotations: &api.Annotations{Name: name}}
	reply, err := f.client.Control().CreateResource(ctx, request)
	if err != nil {
		t.Fatal(err)
	}
	return int64(versionOf(reply.Resource))
}

// compact does what Kubernetes' compactor does: it writes one record, a revision that the tests count on, and then compacts. It does not
// wait for the follower.
func (f *fixture) compact(ctx context.Context, t *testing.T, resourceVersion string) {
	t.Helper()
	revision, err := strconv.ParseUint(resourceVersion, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	f.advance(ctx, t)
	reply, err := f.client.Cluster().Compact(ctx, &holdfast.CompactRequest{Revision: revision})
	if err != nil || reply.Floor != revision {
		t.Fatalf("compact to revision %d: got floor %d, error %v", revision, reply.GetFloor(), err)
	}
}

// checkStored checks that the pod of a key is stored through the transformer, and without the fields that a read fills in.
func (f *fixture) checkStored(ctx context.Context, t *testing.T, key string) {
	t.Helper()
	r, _, err := f.lookUp(ctx, key)
	if err != nil {
		t.Fatal(err)
	}
	data, ok := bytes.CutPrefix(r.GetPayload().GetValue(), []byte(storedPrefix))
	if !ok {
		t.Fatalf("%s is not stored with the transformer's prefix: %v", key, r)
	}
	var pod example.Pod
	if err := runtime.DecodeInto(f.codec, data, &pod); err != nil {
		t.Fatal(err)
	}
	if pod.ResourceVersion != "" || pod.GetSelfLink() != "" {
		t.Errorf("%s is stored with the resource version %q and the link %q", key, pod.ResourceVersion, pod.GetSelfLink())
	}
}

// checkReads checks how many objects the lists have decoded since the last check.
func (f *fixture) checkReads(t *testing.T, _, want uint64) {
	t.Helper()
	if got := f.prefixer.GetReadsAndReset(); got != want {
		t.Errorf("%d objects were read, want %d", got, want)
	}
}

// replaceableTransformer lets a test change the transformer while watches use it, or make its reads fail.
type replaceableTransformer struct {
	current atomic.Pointer[value.Transformer]
	broken  atomic.Bool
}

func (r *replaceableTransformer) replace(next value.Transformer) (undo func()) {
	previous := r.current.Swap(&next)
	return func() { r.current.Store(previous) }
}

func (r *replaceableTransformer) TransformFromStorage(ctx context.Context, data []byte, key value.Context) ([]byte, bool, error) {
	if r.broken.Load() {
		return nil, false, errors.New("the transformer is broken")
	}
	return (*r.current.Load()).TransformFromStorage(ctx, data, key)
}

func (r *replaceableTransformer) TransformToStorage(ctx context.Context, data []byte, key value.Context) ([]byte, error) {
	return (*r.current.Load()).TransformToStorage(ctx, data, key)
}

// breakableCodec lets a test make decoding fail.
type breakableCodec struct {
	runtime.Codec
	broken atomic.Bool
}

func (c *breakableCodec) Decode(
	data []byte, defaults *schema.GroupVersionKind, into runtime.Object,
) (runtime.Object, *schema.GroupVersionKind, error) {
	if c.broken.Load() {
		return nil, nil, errors.New("the codec is broken")
	}
	return c.Codec.Decode(data, defaults, into)
}
