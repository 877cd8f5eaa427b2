package typed

import (
	"context"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/schemaversion"
)

// schemaTimeout limits the read of the stored schema. Decoding has no context, since caches decode too.
const schemaTimeout = 5 * time.Second

// ownSchema is the schema that a program has given to OpenWithSchema. It keeps the program from reading a field as zero that a newer one
// has renamed. The stored schema can become newer at any time.
type ownSchema struct {
	c        *client.Client
	kind     string
	version  uint64
	required *schemaversion.Required

	mu      sync.Mutex
	stored  uint64 // the version of the stored schema
	knownAt uint64 // the revision at which it had that
}

// newOwnSchema returns nil if a schema requires no property.
func newOwnSchema(c *client.Client, kind string, s *api.Schema) *ownSchema {
	required := schemaversion.RequiredBy(s)
	if required == nil {
		return nil
	}
	return &ownSchema{c: c, kind: kind, version: schemaversion.Of(s), required: required}
}

// check fails if a resource lacks a required property, and the stored schema is newer. Under a forced schema, items may lack any. s may be
// nil.
func (s *ownSchema) check(r *api.Resource) error {
	if s == nil {
		return nil
	}
	path := s.required.MissingIn(r.Payload.GetValue())
	if path == "" {
		return nil
	}

	stored, err := s.storedAt(r.Meta.Version.Index)
	if err != nil || stored <= s.version {
		return err
	}
	return errkind.Field("value", "lacks %s, which this program's schema of version %d requires; the stored schema has version %d",
		path, s.version, stored).WithHint("upgrade this program")
}

// storedAt returns the version of the stored schema at a revision, or at a later one.
func (s *ownSchema) storedAt(revision uint64) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if revision <= s.knownAt {
		return s.stored, nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), schemaTimeout)
	defer cancel()
	request := &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: s.kind}
	found, err := s.c.Objects().Get(client.ReadAtLeast(ctx, revision), request)
	if err != nil {
		return 0, err
	}
	s.stored, s.knownAt = schemaversion.Of(found.Object.GetExtension().Schema), found.Revision
	return s.stored, nil
}
