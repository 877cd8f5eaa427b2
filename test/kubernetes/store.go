package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/value"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
)

// statusWait limits the calls of those methods of storage.Interface that have no context.
const statusWait = 10 * time.Second

// Config describes the objects of a Store.
type Config struct {
	// Kind is the name of the extension, such as "pods". All keys start with "/pods/" then.
	Kind string
	// NewObject returns an empty object.
	NewObject   func() runtime.Object
	Codec       runtime.Codec
	Transformer value.Transformer
	// ReportCorrupt makes a list go on after a CorruptError, and name all such objects in its error.
	ReportCorrupt bool
}

// Store keeps Kubernetes objects as the resources of one kind. A resource version is a revision of the cluster.
type Store struct {
	client    *client.Client
	config    Config
	prefix    string
	versioner storage.APIObjectVersioner
	withSizes atomic.Bool
}

var _ storage.Interface = (*Store)(nil)

// New returns a Store. It creates the extension if there is none.
func New(ctx context.Context, c *client.Client, config Config) (*Store, error) {
	_, err := c.Control().CreateExtension(ctx, &api.CreateExtensionRequest{Annotations: &api.Annotations{Name: config.Kind}})
	if err != nil && !errkind.Is(err, errkind.Exists) {
		return nil, err
	}
	return &Store{client: c, config: config, prefix: "/" + config.Kind + "/"}, nil
}

// Versioner implements storage.Interface.
func (s *Store) Versioner() storage.Versioner { return s.versioner }

// Get implements storage.Interface.
func (s *Store) Get(ctx context.Context, key string, opts storage.GetOptions, out runtime.Object) error {
	key, err := storage.PrepareKey(s.prefix, key, false)
	if err != nil {
		return err
	}
	oldest, err := s.parseVersion(opts.ResourceVersion)
	if err != nil {
		return err
	}
	// ReadAtLeast would wait for a revision of the future, which Kubernetes wants refused. So it serves only revisions that are known to
	// exist, and all other reads are linearizable.
	if oldest != 0 && oldest <= s.client.Revision() {
		ctx = client.ReadAtLeast(ctx, oldest)
	}
	r, revision, err := s.lookUp(ctx, key)
	switch {
	case err != nil:
		return err
	case revision < oldest:
		return storage.NewTooLargeResourceVersionError(oldest, revision, 0)
	case r == nil && opts.IgnoreNotFound:
		return runtime.SetZeroValue(out)
	case r == nil:
		return storage.NewKeyNotFoundError(key, 0)
	}
	return s.unpack(ctx, key, r, versionOf(r), out)
}

// lookUp returns the resource of a key, or nil, and the revision that was read. It uses Read, since Get does not say at which revision
// it has found nothing.
func (s *Store) lookUp(ctx context.Context, key string) (*api.Resource, uint64, error) {
	get := &holdfast.GetRequest{Kind: resources, ResourceKind: s.config.Kind, Name: nameOf(key)}
	reply, err := s.client.Objects().Read(ctx, &holdfast.ReadRequest{
		Operations: []*holdfast.ReadOperation{{Op: &holdfast.ReadOperation_Get{Get: get}}},
	})
	if err != nil {
		return nil, 0, err
	}
	return reply.Results[0].GetGet().GetObject().GetResource(), reply.Revision, nil
}

// parseVersion returns the revision of a resource version, or 0 if it is empty.
func (s *Store) parseVersion(text string) (uint64, error) {
	revision, err := s.versioner.ParseResourceVersion(text)
	if err != nil {
		return 0, apierrors.NewBadRequest(fmt.Sprintf("invalid resource version: %v", err))
	}
	return revision, nil
}

// GetCurrentResourceVersion implements storage.Interface.
func (s *Store) GetCurrentResourceVersion(ctx context.Context) (uint64, error) {
	_, revision, err := s.lookUp(ctx, s.prefix)
	return revision, err
}

// Stats implements storage.Interface.
func (s *Store) Stats(ctx context.Context) (storage.Stats, error) {
	all := s.selector(s.prefix, true)
	reply, err := s.client.Objects().List(ctx, &holdfast.ListRequest{Kind: resources, Selector: all, CountOnly: true})
	if err != nil {
		return storage.Stats{}, err
	}
	stats := storage.Stats{ObjectCount: int64(reply.Remaining)}
	if !s.withSizes.Load() || stats.ObjectCount == 0 {
		return stats, nil
	}
	var size int64
	for o, err := range s.client.List(client.ReadAt(ctx, reply.Revision), resources, all) {
		if err != nil {
			return storage.Stats{}, err
		}
		size += int64(len(o.GetResource().GetPayload().GetValue()))
	}
	stats.EstimatedAverageObjectSizeBytes = size / stats.ObjectCount
	return stats, nil
}

// EnableResourceSizeEstimation implements storage.Interface. Stats measures what is stored, so it needs no keys from the caller.
func (s *Store) EnableResourceSizeEstimation(storage.KeysFunc) error {
	if s.withSizes.Swap(true) {
		return errors.New("the estimation of sizes is enabled already")
	}
	return nil
}

// ReadinessCheck implements storage.Interface.
func (s *Store) ReadinessCheck() error {
	_, err := s.status()
	return err
}

// CompactRevision implements storage.Interface. It returns the floor, or 0 if the cluster does not answer.
func (s *Store) CompactRevision() int64 {
	status, err := s.status()
	if err != nil {
		return 0
	}
	return int64(status.Floor)
}

func (s *Store) status() (*holdfast.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(context.Background(), statusWait)
	defer cancel()
	return s.client.Cluster().Status(ctx, &holdfast.StatusRequest{})
}
