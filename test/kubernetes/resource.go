package kubernetes

import (
	"context"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/gogo/protobuf/types"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/value"

	"holdfast/api"
	"holdfast/api/holdfast"
)

const (
	resources   = holdfast.Kind_KIND_RESOURCE
	payloadType = "type.holdfast/kubernetes"
)

// nameOf returns the name of a key's resource. Keys may have any bytes, while names have few characters and ignore case. Hexadecimal
// digits keep both the order and the prefixes of keys, at the price that a key can have only 126 bytes.
func nameOf(key string) string { return hex.EncodeToString([]byte(key)) }

// keyOf reverses nameOf.
func keyOf(r *api.Resource) (string, error) {
	key, err := hex.DecodeString(r.Annotations.Name)
	if err != nil {
		return "", fmt.Errorf("the name of resource %s is not a key: %w", r.ID, err)
	}
	return string(key), nil
}

func versionOf(r *api.Resource) uint64 { return r.Meta.Version.Index }

// selector selects a key, or all keys that start with it.
func (s *Store) selector(key string, recursive bool) holdfast.Selector {
	selector := holdfast.Selector{Where: ".kind=" + s.config.Kind}
	if recursive {
		selector.NamePrefixes = []string{nameOf(key)}
	} else {
		selector.Names = []string{nameOf(key)}
	}
	return selector
}

// encode returns an object as it is stored, before the transformer: without its resource version.
func (s *Store) encode(obj runtime.Object) ([]byte, error) {
	obj = obj.DeepCopyObject()
	if err := s.versioner.PrepareObjectForStorage(obj); err != nil {
		return nil, err
	}
	return runtime.Encode(s.config.Codec, obj)
}

// decode reverses encode, and gives the object a resource version.
func (s *Store) decode(data []byte, version uint64, out runtime.Object) error {
	if _, _, err := s.config.Codec.Decode(data, nil, out); err != nil {
		return err
	}
	return s.versioner.UpdateObject(out, version)
}

// pack returns a new resource with an encoded object. ttl is in seconds, and 0 means forever.
func (s *Store) pack(ctx context.Context, key string, data []byte, ttl uint64) (*api.Resource, error) {
	stored, err := s.config.Transformer.TransformToStorage(ctx, data, value.DefaultContext(key))
	if err != nil {
		return nil, storage.NewInternalError(err)
	}
	r := &api.Resource{
		Kind: s.config.Kind, Annotations: api.Annotations{Name: nameOf(key)},
		Payload: &types.Any{TypeUrl: payloadType, Value: stored},
	}
	if ttl != 0 {
		r.TTL = types.DurationProto(time.Duration(ttl) * time.Second)
	}
	return r, nil
}

// open returns the encoded object of a resource. stale means that the transformer wants it to be written again.
func (s *Store) open(ctx context.Context, key string, r *api.Resource) (data []byte, stale bool, err error) {
	data, stale, err = s.config.Transformer.TransformFromStorage(ctx, r.GetPayload().GetValue(), value.DefaultContext(key))
	if err != nil {
		return nil, false, storage.NewInternalError(fmt.Errorf("unable to transform key %q: %w", key, err))
	}
	return data, stale, nil
}

// unpack decodes the object of a resource.
func (s *Store) unpack(ctx context.Context, key string, r *api.Resource, version uint64, out runtime.Object) error {
	data, _, err := s.open(ctx, key, r)
	if err != nil {
		return err
	}
	return s.decode(data, version, out)
}

// matching returns the object of a resource, or nil if it does not match the predicate. The managers cannot filter, because the
// transformer may have encrypted the object.
func (s *Store) matching(ctx context.Context, r *api.Resource, version uint64, p storage.SelectionPredicate) (runtime.Object, error) {
	key, err := keyOf(r)
	if err != nil {
		return nil, err
	}
	obj := s.config.NewObject()
	if err := s.unpack(ctx, key, r, version, obj); err != nil {
		return nil, err
	}
	if ok, err := p.Matches(obj); !ok || err != nil {
		return nil, err
	}
	return obj, nil
}
