package resource

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/wire"
)

// lookup stands for the stored counterpart of a resource in a file, or for the extension of its kind.
type lookup struct {
	source      declared
	isExtension bool
}

// lookupsFor returns what a plan has to read. Each extension comes before the first resource of its kind.
func lookupsFor(wanted []declared) (all []lookup) {
	hasExtension := map[string]bool{}
	for _, w := range wanted {
		if kind := strings.ToLower(w.Kind); !hasExtension[kind] {
			all = append(all, lookup{source: w, isExtension: true})
			hasExtension[kind] = true
		}
		all = append(all, lookup{source: w})
	}
	return all
}

func (l lookup) operation() *holdfast.ReadOperation {
	get := &holdfast.GetRequest{Kind: holdfast.Kind_KIND_RESOURCE, ResourceKind: l.source.Kind, Name: l.source.Annotations.Name}
	if l.isExtension {
		get = &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: l.source.Kind}
	}
	return &holdfast.ReadOperation{Op: &holdfast.ReadOperation_Get{Get: get}}
}

// readBatch returns the objects for as many of the first lookups as one reply can hold, which is at least one. Missing objects are nil.
func readBatch(ctx context.Context, c *client.Client, lookups []lookup) ([]*holdfast.Object, error) {
	batch := lookups[:min(len(lookups), wire.MaxReads)]
	request := &holdfast.ReadRequest{}
	for _, l := range batch {
		request.Operations = append(request.Operations, l.operation())
	}

	reply, err := c.Objects().Read(ctx, request)
	switch {
	case errkind.Is(err, errkind.Limit) && len(batch) > 1: // the stored values are large
		return readBatch(ctx, c, batch[:len(batch)/2])
	case err != nil:
		return nil, locatedInBatch(err, batch)
	case len(reply.Results) != len(batch):
		return nil, errkind.New(errkind.Internal, "the manager has answered %d of %d reads", len(reply.Results), len(batch))
	}

	found := make([]*holdfast.Object, len(batch))
	for i, result := range reply.Results {
		found[i] = result.GetGet().GetObject()
	}
	return found, nil
}

// locatedInBatch returns an error about an operation of a Read as one about the resource in the user's file.
func locatedInBatch(err error, batch []lookup) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok {
		return err
	}
	for i, l := range batch {
		if strings.HasPrefix(e.Field, fmt.Sprintf("operations[%d]", i)) {
			at := *e
			at.Field, at.Object, at.ID = "", l.source.Position+":", l.source.FullName()
			return &at
		}
	}
	return err
}
