package typed

import (
	"context"
	"errors"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/wire"
)

// snapshot reads resources by name, all at the revision of its first read. It is not safe for concurrent use.
type snapshot struct {
	c         *client.Client
	revision  uint64 // that all reads show; 0 before the first one
	compacted bool   // a read has failed because the revision is gone
}

// read returns a resource for each key, or nil for one that is absent. Only the snapshot's first call has the read mode of ctx.
func (s *snapshot) read(ctx context.Context, keys ...key) (all []*api.Resource, err error) {
	for len(all) < len(keys) {
		var some []*api.Resource
		if s.revision == 0 {
			some, s.revision, err = lookUpSome(ctx, s.c, keys)
		} else {
			some, err = s.readSome(ctx, keys[len(all):])
		}
		if err != nil || len(some) == len(keys) {
			return some, err
		}
		all = append(all, some...)
	}
	return all, nil
}

// readSome reads at least the first of the keys, at the snapshot's revision.
func (s *snapshot) readSome(ctx context.Context, keys []key) ([]*api.Resource, error) {
	// A read at a revision must ask the leader. Most resources have not changed since, and for those the manager's own state is enough.
	found, revision, err := lookUpSome(client.ReadAtLeast(ctx, s.revision), s.c, keys)
	if err != nil || revision == s.revision {
		return found, err
	}

	wasRestored := wire.IsInherited(s.revision, s.c.Incarnation()) // then an old version may be that of the backup
	var doubtful []key
	var positions []int // of the doubtful keys in found
	for i, r := range found {
		if r == nil || r.Meta.Version.Index > s.revision || wasRestored {
			doubtful = append(doubtful, keys[i])
			positions = append(positions, i)
		}
	}

	for len(doubtful) > 0 {
		past, _, err := lookUpSome(client.ReadAt(ctx, s.revision), s.c, doubtful)
		if err != nil {
			s.compacted = s.compacted || errkind.Is(err, errkind.OutOfRange)
			return nil, err
		}
		for i, r := range past {
			found[positions[i]] = r
		}
		doubtful, positions = doubtful[len(past):], positions[len(past):]
	}
	return found, nil
}

// lookUpSome is lookUp for as many of the keys as fit into one call, but at least the first.
func lookUpSome(ctx context.Context, c *client.Client, keys []key) ([]*api.Resource, uint64, error) {
	request := &holdfast.ReadRequest{Operations: make([]*holdfast.ReadOperation, min(len(keys), wire.MaxReads))}
	for i := range request.Operations {
		request.Operations[i] = getOf(keys[i])
	}

	reply, err := c.Objects().Read(ctx, request) // it reports the revision even if it finds nothing, which Get does not
	if n := len(request.Operations); n > 1 && isReplyTooLarge(err) {
		return lookUpSome(ctx, c, keys[:n/2])
	}
	if err != nil {
		return nil, 0, withoutRequestPath(err)
	}
	if len(reply.Results) != len(request.Operations) {
		return nil, 0, errkind.New(errkind.Internal, "the manager answered %d of %d gets", len(reply.Results), len(request.Operations))
	}

	found := make([]*api.Resource, len(reply.Results))
	for i, result := range reply.Results {
		found[i] = result.GetGet().GetObject().GetResource()
	}
	return found, reply.Revision, nil
}

// isReplyTooLarge reports whether a Read has failed because the results up to one of its operations exceed the limit of a reply.
func isReplyTooLarge(err error) bool {
	e, ok := errors.AsType[*errkind.Error](err)
	return ok && e.Kind == errkind.Limit && strings.HasPrefix(e.Field, "operations[")
}
