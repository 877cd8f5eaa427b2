package client

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/schemaversion"
	"holdfast/internal/wire/jsonvalue"
)

// extensionAttempts limits how often a change of an extension starts again because another client has changed it.
const extensionAttempts = 5

// SetSchema gives a kind of resource a JSON Schema, and returns the kind's extension. It creates the extension if there is none. It writes
// nothing if the kind has this schema already, so any caller may then call it. A nil schema removes the schema.
//
// Unless the schema is forced, SetSchema fails with errkind.Refused in three cases:
//   - Stored resources do not match the schema. The error names them.
//   - Its version, the keyword "x-holdfast-version", is lower than that of the stored schema. A missing keyword means 0.
//   - It differs from the stored schema, and both have the same positive version.
func (c *Client) SetSchema(ctx context.Context, kind string, schema *api.Schema) (e *api.Extension, err error) {
	return changeExtension(func() (*api.Extension, error) { return c.trySchema(ctx, kind, schema) })
}

// changeExtension repeats a change of an extension while other clients are faster.
func changeExtension(try func() (*api.Extension, error)) (e *api.Extension, err error) {
	for range extensionAttempts {
		e, err = try()
		if !errkind.Is(err, errkind.OutOfSequence) && !errkind.Is(err, errkind.Exists) {
			break
		}
	}
	if failed, ok := errors.AsType[*errkind.Error](err); ok && !strings.HasPrefix(failed.Field, "schema") {
		_, failed.Field, _ = strings.Cut(failed.Field, ".extension.") // the caller knows nothing of the transaction
	}
	return e, err
}

func (c *Client) trySchema(ctx context.Context, kind string, schema *api.Schema) (*api.Extension, error) {
	found, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: kind})
	e := found.GetObject().GetExtension()
	switch {
	case errkind.Is(err, errkind.NotFound) && schema != nil:
		e = &api.Extension{Annotations: api.Annotations{Name: kind}}
	case err != nil:
		return nil, err
	case jsonvalue.Same(schemaJSON(e.Schema), schemaJSON(schema)):
		return e, nil
	}

	// The managers check this too, but only for callers who may change the schema.
	if err := schemaversion.CheckChange(e.Schema, schema); err != nil {
		return nil, errkind.Naming(err, "extension", e.Annotations.Name)
	}

	e.Schema = schema
	return c.storeExtension(ctx, e)
}

// storeExtension creates an extension without an ID, and updates any other.
func (c *Client) storeExtension(ctx context.Context, e *api.Extension) (*api.Extension, error) {
	object := &holdfast.Object{Target: &holdfast.Object_Extension{Extension: e}}
	request := &holdfast.TxnRequest{Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Create{Create: object}}}}
	if e.ID != "" {
		request.Operations[0].Op = &holdfast.Operation_Update{Update: &holdfast.Update{Object: object}}
		// If another client has made the same change meanwhile, the update would be refused for changing nothing.
		request.Preconditions = []*holdfast.Precondition{
			{Kind: holdfast.Kind_KIND_EXTENSION, ID: e.ID, Test: &holdfast.Precondition_Version{Version: e.Meta.Version.Index}},
		}
	}

	reply, err := c.Objects().Txn(ctx, request)
	if err != nil {
		return nil, err
	}
	return reply.Objects[0].GetExtension(), nil
}

func schemaJSON(s *api.Schema) *types.Any {
	if s == nil {
		return nil
	}
	return jsonvalue.Wrap([]byte(s.JSON))
}

// SetMaxVersions limits how many earlier versions each resource of a kind keeps, and returns the kind's extension, which must exist. The
// cluster's own limit still applies, and 0 leaves only that one. A resource loses its surplus versions at its next change.
//
// It writes nothing if the kind has this limit already, so any caller may then call it.
func (c *Client) SetMaxVersions(ctx context.Context, kind string, versions uint64) (*api.Extension, error) {
	return changeExtension(func() (*api.Extension, error) {
		found, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: kind})
		e := found.GetObject().GetExtension()
		if err != nil || e.MaxVersions == versions {
			return e, err
		}
		e.MaxVersions = versions
		return c.storeExtension(ctx, e)
	})
}

// AddIndex lets the managers index the resources of a kind by a label, and returns the kind's extension. It creates the extension if there
// is none. It fails with errkind.Refused if the label is to be unique, and two resources have the same value.
//
// A unique label stays unique. AddIndex writes nothing if the kind has the index already, so any caller may then call it.
func (c *Client) AddIndex(ctx context.Context, kind string, label api.IndexedLabel) (*api.Extension, error) {
	return changeExtension(func() (*api.Extension, error) {
		found, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: kind})
		e := found.GetObject().GetExtension()
		if errkind.Is(err, errkind.NotFound) {
			e = &api.Extension{Annotations: api.Annotations{Name: kind}}
		} else if err != nil {
			return nil, err
		}

		switch i := indexOf(e, label.Key); {
		case i < 0:
			e.IndexedLabels = append(e.IndexedLabels, label)
		case label.Unique && !e.IndexedLabels[i].Unique:
			e.IndexedLabels[i].Unique = true
		default:
			return e, nil
		}
		return c.storeExtension(ctx, e)
	})
}

// RemoveIndex removes the index of a label, which is then no longer unique. It fails with errkind.NotFound if there is none.
func (c *Client) RemoveIndex(ctx context.Context, kind, key string) (*api.Extension, error) {
	return changeExtension(func() (*api.Extension, error) {
		found, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: kind})
		if err != nil {
			return nil, err
		}

		e := found.Object.GetExtension()
		i := indexOf(e, key)
		if i < 0 {
			return nil, errkind.New(errkind.NotFound, "has no index for the label %.100s", key).On("kind", kind)
		}
		e.IndexedLabels = slices.Delete(e.IndexedLabels, i, i+1)
		return c.storeExtension(ctx, e)
	})
}

func indexOf(e *api.Extension, key string) int {
	return slices.IndexFunc(e.IndexedLabels, func(l api.IndexedLabel) bool { return l.Key == key })
}
