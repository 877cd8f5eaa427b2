package httpapi

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/scope"
)

// A session is an item with a time to live, which its holder addresses by the ID. The items are those of Go's client, so programs in any
// language can share an election.

const (
	// The end of a session waits for the leader to remove its items, but no longer than removalPatience.
	removalPatience = 3 * time.Second
	removalPause    = 10 * time.Millisecond
)

// session is a session as clients get it.
type session struct {
	ID       string `json:"id"`
	TTL      string `json:"ttl"`
	Revision uint64 `json:"revision,string"` // that has created it
	Kind     string `json:"kind"`
	Name     string `json:"name"`
}

func sessionOf(r *api.Resource) session {
	return session{ID: r.ID, TTL: kinds.TTL(r).String(), Revision: r.Meta.CreatedVersion.Index, Kind: r.Kind, Name: r.Annotations.Name}
}

func errEnded(id string) *errkind.Error {
	return errkind.New(errkind.NotFound, "the session %.100s has ended, or has never existed", id).WithHint("start a new session")
}

func (s *Server) startSession(ctx context.Context, q *request) (err error) {
	if ctx, err = q.withWriteHeaders(ctx); err != nil {
		return err
	}
	w, err := q.decodeSessionStart(ctx)
	if err != nil {
		return err
	}

	done, err := q.commit(ctx, &transaction{writes: []*write{w}})
	if errkind.Is(err, errkind.OutOfSequence) {
		return errkind.New(errkind.Exists, "the election %.300s already has a leader", w.name).
			WithHint("try again later, or when a watch shows that the item %.400s is gone", w.target)
	} else if err != nil {
		return err
	}

	// A repeated request gets its first answer, however late. The client counts the time to live from now.
	r, _ := done.written()
	if client.RequestID(ctx) != "" {
		switch err := s.keepAlive(client.WithRequestID(ctx, ""), r); {
		case errkind.Is(err, errkind.NotFound):
			return errkind.New(errkind.Refused, "the session that this request has started has already ended").WithHint("try again with a new key")
		case err != nil:
			return errkind.New(errkind.UnknownOutcome, "the session has started, but could not be confirmed: %v", err)
		}
	}

	q.setRevision(done.reply.Revision)
	q.w.Header().Set("Location", "/v1/sessions/"+r.ID)
	return q.reply(http.StatusCreated, sessionOf(r))
}

// decodeSessionStart returns the write that creates the item of a session.
func (q *request) decodeSessionStart(ctx context.Context) (*write, error) {
	o, err := q.fields(ctx, "ttl", "election", "value")
	if err != nil {
		return nil, err
	}

	w := &write{verb: verbPut, target: target{scope.SessionKind, q.sessionName(ctx)}, condition: condition{noneMatch: []string{anyTag}}}
	if w.ttl, err = decodeTTL(o); err != nil {
		return nil, err
	}
	if w.ttl == nil {
		return nil, errcode.Missing.At("ttl").WithHint(`send an object such as {"ttl": "15s"}`)
	}

	// With an empty name, every candidate would get a session, and would take that for the leadership.
	if o["election"] != nil {
		election, _ := o.text("election")
		if election == "" {
			return nil, errkind.Field("election", "must be a name")
		}
		w.target = target{scope.LeaderKind, election}
	}

	w.value, err = encode(struct {
		Value json.RawMessage `json:"value,omitempty"` // where typed.LeadAs has it
	}{o["value"]})
	return w, err
}

// sessionName returns a new name that the caller's scope covers. A repeated request must get the same one.
func (q *request) sessionName(ctx context.Context) string {
	name := id.New()
	if key := client.RequestID(ctx); key != "" {
		name = digest(key)
	}
	return scope.SessionPrefix(q.caller.Name) + name
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:16])
}

// sessionItem returns the item of a session, which may have ended all the same.
func (s *Server) sessionItem(ctx context.Context, id string) (*api.Resource, error) {
	r, err := reader{s}.session(ctx, id)
	if err == nil && r.GetTTL() == nil {
		return nil, errEnded(id)
	}
	return r, err
}

func (s *Server) renewSession(ctx context.Context, q *request) error {
	body, err := q.fields(ctx, "ttl", "election", "value", "id", "revision", "kind", "name")
	if err != nil {
		return err
	}
	r, err := s.sessionItem(ctx, q.id)
	if err != nil {
		return err
	}
	if err := s.compare(ctx, body, func() error { return checkSessionRenewal(body, r) }); err != nil {
		return err
	}

	if err := s.keepAlive(ctx, r); err != nil {
		return err
	}
	q.setRevision(s.client.Revision())
	return q.reply(http.StatusOK, sessionOf(r))
}

// keepAlive renews the item of a session, and updates its time to live.
func (s *Server) keepAlive(ctx context.Context, r *api.Resource) error {
	renewed, err := s.client.Expiry().Renew(ctx, &holdfast.RenewRequest{ID: r.ID, Preconditions: []*holdfast.Precondition{fenceOf(r.ID, r)}})
	if dependsOnState(err) {
		return errEnded(r.ID)
	} else if err != nil {
		return err
	}

	r.TTL = renewed.TTL
	return nil
}

func (s *Server) endSession(ctx context.Context, q *request) (err error) {
	if ctx, err = q.withWriteHeaders(ctx); err != nil {
		return err
	}

	// An item that is gone is removed all the same, so that the store can recognize a repeated request.
	r, err := reader{s}.session(ctx, q.id)
	if err != nil {
		return err
	}
	if r != nil && r.TTL == nil {
		return errEnded(q.id)
	}

	removal := operationFor(&api.Resource{ID: q.id}, nil)
	reply, err := s.client.Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{removal}, KeysOnly: true})
	if errkind.Is(err, errkind.NotFound) {
		return errEnded(q.id)
	} else if err != nil {
		return err
	}

	s.awaitRemovals(ctx, q.id)
	q.setRevision(reply.Revision)
	q.begin(http.StatusNoContent, "")
	return nil
}

// awaitRemovals gives the leader some time to remove the items of an ended session. It does that in any case, so an error is no failure.
func (s *Server) awaitRemovals(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(ctx, removalPatience)
	defer cancel()

	members := &holdfast.ListRequest{Kind: resources, Selector: holdfast.Selector{Where: "." + kinds.FieldSession + "=" + id}, CountOnly: true}
	for {
		left, err := s.client.Objects().List(ctx, members)
		if err != nil || left.Remaining == 0 || pause(ctx, removalPause) != nil {
			return
		}
	}
}
