package typed

import (
	"context"
	"encoding/json"
	"iter"

	"holdfast/api"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/scope"
)

// candidate is the value of the item of a leadership.
type candidate[T any] struct {
	process
	Value T `json:"value,omitzero"`
}

// published is a candidate whose value is encoded already.
type published = candidate[json.RawMessage]

// Leader is the leader of an election. The zero value means that there is none.
type Leader[T any] struct {
	Value T      // that it has passed to LeadAs; the zero value after Lead
	Term  uint64 // as the function Term returns it to the leader
	Host  string // of its process
	PID   int
}

// LeaderOf returns the leader of the election with a name. It fails with errkind.NotFound if there is none.
func LeaderOf[T any](ctx context.Context, c *client.Client, name string) (Leader[T], error) {
	if name == "" {
		return Leader[T]{}, errkind.Field("name", "is empty").On(scope.LeaderKind, "")
	}
	r, _, err := lookUp(ctx, c, keyOf(scope.LeaderKind, name))
	if err == nil && r == nil {
		err = errkind.New(errkind.NotFound, "the election has no leader").On(scope.LeaderKind, name)
	}
	if err != nil {
		return Leader[T]{}, err
	}
	return decodeLeader[T](r)
}

// FollowLeader yields the leader of the election with a name, and then each change. It yields the zero Leader while there is none. After a
// long outage, it may skip leaders that have come and gone meanwhile.
//
// FollowLeader keeps trying while no manager can be reached, and ends with an error when ctx ends. A leader whose value does not fit T
// comes with an error, and FollowLeader continues.
func FollowLeader[T any](ctx context.Context, c *client.Client, name string) iter.Seq2[Leader[T], error] {
	return func(yield func(Leader[T], error) bool) {
		isFirst, lastID := true, ""
		for r, err := range followItem(ctx, c, keyOf(scope.LeaderKind, name)) {
			if err != nil {
				yield(Leader[T]{}, err)
				return
			}
			if !isFirst && r.GetID() == lastID {
				continue
			}
			isFirst, lastID = false, r.GetID()
			if !yield(decodeLeader[T](r)) {
				return
			}
		}
	}
}

// decodeLeader returns the zero Leader if r is nil.
func decodeLeader[T any](r *api.Resource) (Leader[T], error) {
	if r == nil {
		return Leader[T]{}, nil
	}
	item, err := codec[candidate[T]]{kind: scope.LeaderKind}.decode(r)
	return Leader[T]{Value: item.Value.Value, Term: r.Meta.CreatedVersion.Index, Host: item.Value.Host, PID: item.Value.PID}, err
}
