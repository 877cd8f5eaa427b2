package kubernetes

import (
	"bytes"
	"context"
	"strconv"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// replacesLabel holds the version that an update has replaced. Kubernetes expects a new version when it writes the same bytes again for
// a transformer, but an update that changes nothing creates no revision in Holdfast.
const replacesLabel = "replaces"

// basis is the state of a key from which a change is computed.
type basis struct {
	id        string // empty if the key is absent, or if the object is suggested
	version   uint64 // 0 if the key is absent
	object    runtime.Object
	data      []byte
	stale     bool // the transformer wants the data to be written again
	suggested bool // the object is from the caller's cache, and may be out of date
}

// Create implements storage.Interface.
func (s *Store) Create(ctx context.Context, key string, obj, out runtime.Object, ttl uint64) error {
	key, err := storage.PrepareKey(s.prefix, key, false)
	if err != nil {
		return err
	}
	if version, err := s.versioner.ObjectResourceVersion(obj); err == nil && version != 0 {
		return storage.ErrResourceVersionSetOnCreate
	}
	data, err := s.encode(obj)
	if err != nil {
		return err
	}
	revision, err := s.put(ctx, key, basis{}, data, ttl)
	if errkind.Is(err, errkind.Exists) {
		return storage.NewKeyExistsError(key, 0)
	}
	if err != nil || out == nil {
		return err
	}
	return s.decode(data, revision, out)
}

// GuaranteedUpdate implements storage.Interface.
func (s *Store) GuaranteedUpdate(
	ctx context.Context, key string, out runtime.Object, ignoreNotFound bool,
	preconditions *storage.Preconditions, update storage.UpdateFunc, suggestion runtime.Object,
) error {
	key, err := storage.PrepareKey(s.prefix, key, false)
	if err != nil {
		return err
	}
	load := func() (basis, error) { return s.load(ctx, key, ignoreNotFound) }
	return s.change(suggestion, load, func(b basis) (again bool, err error) {
		if err := preconditions.Check(key, b.object); err != nil {
			return false, err
		}
		obj, ttl, err := update(b.object, storage.ResponseMeta{ResourceVersion: b.version})
		if err != nil {
			return false, err
		}
		data, err := s.encode(obj)
		if err != nil {
			return false, err
		}
		if !b.stale && bytes.Equal(data, b.data) {
			if b.suggested { // only the stored data can show that there is nothing to write
				return true, nil
			}
			return false, s.decode(data, b.version, out)
		}
		if ttl == nil {
			ttl = new(uint64)
		}
		revision, err := s.put(ctx, key, b, data, *ttl)
		if err != nil {
			return isConflict(err), err
		}
		return false, s.decode(data, revision, out)
	})
}

// Delete implements storage.Interface.
func (s *Store) Delete(
	ctx context.Context, key string, out runtime.Object, preconditions *storage.Preconditions,
	validate storage.ValidateObjectFunc, suggestion runtime.Object, opts storage.DeleteOptions,
) error {
	key, err := storage.PrepareKey(s.prefix, key, false)
	if err != nil {
		return err
	}
	load := func() (basis, error) { return s.load(ctx, key, false) }
	if opts.ExpectTransformOrDecodeError {
		suggestion, load = nil, func() (basis, error) { return s.loadUnreadable(ctx, key) }
	}
	return s.change(suggestion, load, func(b basis) (again bool, err error) {
		if err := preconditions.Check(key, b.object); err != nil {
			return false, err
		}
		if err := validate(ctx, b.object); err != nil {
			return false, err
		}
		revision, err := s.remove(ctx, key, b)
		if err != nil || b.object == nil {
			return isConflict(err), err
		}
		return false, s.decode(b.data, revision, out)
	})
}

// change calls try with the suggestion, if there is one, and with the stored state for as long as try asks for that.
func (s *Store) change(suggestion runtime.Object, load func() (basis, error), try func(basis) (again bool, err error)) error {
	b, err := s.start(suggestion, load)
	if err != nil {
		return err
	}
	for {
		again, failure := try(b)
		if !again && (failure == nil || !b.suggested) {
			return failure
		}
		stored, err := load()
		if err != nil {
			return err
		}
		if !again && stored.version == b.version { // the suggestion was up to date, so the failure stands
			return failure
		}
		// A loop would hide a conflict that nobody has caused, or a read that is behind the write which was refused.
		if isConflict(failure) && b.version != 0 && stored.version == b.version {
			return storage.NewInternalError(failure)
		}
		b = stored
	}
}

// start returns the basis of the first attempt.
func (s *Store) start(suggestion runtime.Object, load func() (basis, error)) (basis, error) {
	if suggestion == nil {
		return load()
	}
	version, err := s.versioner.ObjectResourceVersion(suggestion)
	if err != nil {
		return basis{}, err
	}
	if version == 0 { // a removal would take that to mean any version
		return load()
	}
	data, err := s.encode(suggestion)
	return basis{version: version, object: suggestion.DeepCopyObject(), data: data, suggested: true}, err
}

// load returns the stored state of a key.
func (s *Store) load(ctx context.Context, key string, ignoreNotFound bool) (basis, error) {
	r, _, err := s.lookUp(ctx, key)
	switch {
	case err != nil:
		return basis{}, err
	case r == nil && ignoreNotFound:
		return basis{object: s.config.NewObject()}, nil
	case r == nil:
		return basis{}, storage.NewKeyNotFoundError(key, 0)
	}
	b := basis{id: r.ID, version: versionOf(r), object: s.config.NewObject()}
	if b.data, b.stale, err = s.open(ctx, key, r); err != nil {
		return basis{}, err
	}
	return b, s.decode(b.data, b.version, b.object)
}

// loadUnreadable returns the stored state of a key, without an object. It fails if the object can be read.
func (s *Store) loadUnreadable(ctx context.Context, key string) (basis, error) {
	r, _, err := s.lookUp(ctx, key)
	switch {
	case err != nil:
		return basis{}, err
	case r == nil:
		return basis{}, storage.NewKeyNotFoundError(key, 0)
	case s.unpack(ctx, key, r, versionOf(r), s.config.NewObject()) == nil:
		return basis{}, storage.NewInvalidObjError(key, "an object that can be read must be deleted in the normal way")
	}
	return basis{id: r.ID, version: versionOf(r)}, nil
}

// put stores an encoded object if the key is still as in b, and returns the revision.
func (s *Store) put(ctx context.Context, key string, b basis, data []byte, ttl uint64) (uint64, error) {
	r, err := s.pack(ctx, key, data, ttl)
	if err != nil {
		return 0, err
	}
	object := &holdfast.Object{Target: &holdfast.Object_Resource{Resource: r}}
	if b.version == 0 {
		return s.commit(ctx, &holdfast.Operation{Op: &holdfast.Operation_Create{Create: object}})
	}
	if r.ID, err = s.idOf(ctx, key, b); err != nil {
		return 0, err
	}
	r.Meta.Version = api.Version{Index: b.version}
	r.Annotations.Labels = map[string]string{replacesLabel: strconv.FormatUint(b.version, 10)}
	return s.commit(ctx, &holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: object}}})
}

// remove removes a key if it is still as in b, and returns the revision.
func (s *Store) remove(ctx context.Context, key string, b basis) (uint64, error) {
	id, err := s.idOf(ctx, key, b)
	if err != nil {
		return 0, err
	}
	remove := &holdfast.Remove{Kind: resources, ID: id, Version: b.version}
	return s.commit(ctx, &holdfast.Operation{Op: &holdfast.Operation_Remove{Remove: remove}})
}

// idOf returns the ID that an update or a removal needs, and that a suggestion lacks. It leaves the comparison of versions to the leader.
func (s *Store) idOf(ctx context.Context, key string, b basis) (string, error) {
	if !b.suggested {
		return b.id, nil
	}
	reply, err := s.client.Objects().Get(ctx, &holdfast.GetRequest{Kind: resources, ResourceKind: s.config.Kind, Name: nameOf(key)})
	return reply.GetObject().GetResource().GetID(), err
}

func (s *Store) commit(ctx context.Context, op *holdfast.Operation) (uint64, error) {
	reply, err := s.client.Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{op}, KeysOnly: true})
	return reply.GetRevision(), err
}

// isConflict reports whether a write has failed because somebody else has changed, created or removed the key.
func isConflict(err error) bool {
	return errkind.Is(err, errkind.OutOfSequence) || errkind.Is(err, errkind.Exists) || errkind.Is(err, errkind.NotFound)
}
