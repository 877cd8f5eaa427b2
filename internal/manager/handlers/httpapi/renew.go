package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

type renewal struct {
	Version uint64 `json:"version,string"`
	TTL     string `json:"ttl"`
}

// renew restarts the time to live of an item. With a version, a client cannot renew the item that has taken over its name.
func (s *Server) renew(ctx context.Context, q *request) error {
	body, err := q.decodeRenewal(ctx)
	if err != nil {
		return err
	}
	found, err := s.read(ctx, q.target)
	if err != nil {
		return err
	}

	stored := found.Object.GetResource()
	if err := s.compare(ctx, body.object, func() error { return body.accept(stored, s.client.Incarnation()) }); err != nil {
		return err
	}

	r := &holdfast.RenewRequest{ID: stored.ID}
	if body.namesVersion() || kinds.MayBeFence(stored) { // after a restore, the ID of such an item is not enough
		r = renewalOf(stored)
	}
	renewed, err := s.client.Expiry().Renew(ctx, r)
	if err != nil {
		return about(err, q.target, "")
	}

	q.setRevision(found.Revision)
	q.w.Header().Set("ETag", entityTag(renewed.Version))
	return q.reply(http.StatusOK, renewal{Version: renewed.Version, TTL: kinds.TTL(&api.Resource{TTL: renewed.TTL}).String()})
}

// decodeRenewal returns the condition of a renewal, and what its client expects of the item.
func (q *request) decodeRenewal(ctx context.Context) (_ *renewalBody, err error) {
	b := &renewalBody{write: write{target: q.target}}
	if b.condition, err = conditionOf(q.Header); err != nil {
		return nil, err
	}

	b.object, err = q.checkedFields(ctx, func(o object) (err error) {
		if err := o.refuseUnknown(itemFields()); err != nil {
			return err
		}
		if b.version, err = o.revision("version"); err != nil {
			return err
		}
		if b.labels, err = decodeLabels(o["labels"]); err != nil {
			return err
		}
		b.ttl, err = decodeTTL(o)
		return cmp.Or(err, b.decodeOwnership(o), o.checkTarget(q.target))
	})
	return b, err
}

// compare runs a comparison of a body with an item. It waits for a decoder only if the body has JSON to decode, so that a plain renewal
// is never late because of large writes.
func (s *Server) compare(ctx context.Context, body object, comparison func() error) error {
	if !body.isSet("value") && !body.isSet("status") {
		return comparison()
	}
	return s.decoders.do(ctx, comparison)
}

// renewalOf returns the request that renews exactly this version of an item.
func renewalOf(r *api.Resource) *holdfast.RenewRequest {
	unchanged := &holdfast.Precondition_Version{Version: r.Meta.Version.Index}
	return &holdfast.RenewRequest{ID: r.ID, Preconditions: []*holdfast.Precondition{{Kind: resources, ID: r.ID, Test: unchanged}}}
}

// renewUnchanged renews the items for which a plan names a time to live, and changes nothing. The store restarts that time only for a
// change, but the client must be able to rely on it after any success.
//
// The renewals come before the commit, which could not be taken back if an item had expired in between. A dry run comes before them, so
// that a transaction which fails keeps nothing alive.
func (s *Server) renewUnchanged(ctx context.Context, p *plan) error {
	if len(p.renewals) == 0 {
		return nil
	}

	trial := *p.request
	trial.Operations = append(slices.Clip(trial.Operations), dryRun())
	if _, err := s.client.Objects().Txn(client.WithRequestID(ctx, ""), &trial); err != nil {
		return cmp.Or(s.checkFirst(ctx, &transaction{}), err) // an earlier attempt with the same key may be the cause
	}

	for _, position := range p.renewals {
		r := renewalOf(p.request.Operations[position].GetUpdate().Object.GetResource())
		_, err := s.client.Expiry().Renew(client.WithRequestID(ctx, ""), r)
		if e, ok := errors.AsType[*errkind.Error](err); ok {
			e.Field = fmt.Sprintf("operations[%d]", position) // so it is handled like a failure of that operation
		}
		if err != nil {
			return err
		}
	}
	return nil
}
