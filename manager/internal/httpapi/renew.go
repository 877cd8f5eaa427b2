package httpapi

import (
	"context"
	"net/http"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

type renewal struct {
	Version uint64 `json:"version,string"`
	TTL     string `json:"ttl"`
}

// renew restarts the time to live of an item. With If-Match, a client cannot renew the item that has taken over its name.
func (s *Server) renew(ctx context.Context, q *request) error {
	if err := q.refuseForms(); err != nil {
		return err
	}
	c, err := conditionOf(q.Header)
	if err != nil {
		return err
	}
	found, err := s.read(ctx, q.target)
	if err != nil {
		return err
	}
	stored := found.Object.GetResource()
	if err := c.check(q.target, stored); err != nil {
		return err
	}
	r := &holdfast.RenewRequest{ID: stored.ID}
	if c.match != nil && c.match[0] != anyTag {
		unchanged := &holdfast.Precondition_Version{Version: stored.Meta.Version.Index}
		r.Preconditions = []*holdfast.Precondition{{Kind: resources, ID: stored.ID, Test: unchanged}}
	}
	renewed, err := s.client.Expiry().Renew(ctx, r)
	if err != nil {
		return about(err, q.target, "")
	}
	ttl, err := types.DurationFromProto(renewed.TTL)
	if err != nil {
		return errkind.New(errkind.Internal, "the leader has returned an invalid time to live: %v", err)
	}
	q.setRevision(found.Revision)
	q.w.Header().Set("ETag", entityTag(renewed.Version))
	return q.reply(http.StatusOK, renewal{Version: renewed.Version, TTL: ttl.String()})
}
