package leader

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state/store"
)

// The default limits of the history.
const (
	defaultHistoryRevisions = 10_000
	defaultHistoryBytes     = 64 << 20
	defaultHistoryRecent    = time.Hour
)

// minAgeCheck is the shortest pause between two checks of the history's age.
const minAgeCheck = time.Second

// Log is the part of the store that History uses.
type Log interface {
	Root() store.ReadTx
	Log() store.Log
	Growth(keep store.Retention) <-chan struct{}
	Excess(keep store.Retention, now time.Time) uint64
	Compact(ctx context.Context, revision uint64) (floor uint64, err error)
}

// History compacts the history when it exceeds the limits in the cluster's spec.
type History struct {
	Store     Log
	ClusterID string
	Clock     func() time.Time
	// Distrusts reports whether a time from Clock may be wrong. Only the limit for the size applies then. It may be nil.
	Distrusts func(time.Time) bool
}

// Name implements Task.
func (History) Name() string { return "compact history" }

// Kinds implements Task.
func (History) Kinds() []holdfast.Kind { return []holdfast.Kind{holdfast.Kind_KIND_CLUSTER} }

// Signal implements Task.
func (h History) Signal() <-chan struct{} {
	keep, err := h.retention()
	if err != nil {
		return nil // Run returns the error
	}
	return h.Store.Growth(keep)
}

// Run implements Task.
func (h History) Run(ctx context.Context, _ Changes) (time.Duration, error) {
	keep, err := h.retention()
	if err != nil {
		return 0, err
	}
	now := h.Clock()
	if h.Distrusts != nil && h.Distrusts(now) {
		keep = store.Retention{Bytes: keep.Bytes}
	}
	if revision := h.Store.Excess(keep, now); revision > 0 {
		if _, err := h.Store.Compact(ctx, revision); err != nil {
			return 0, err
		}
	}
	return h.untilOld(keep.Age), nil
}

// untilOld returns the time until some of the history exceeds the maximum age, or 0 if there is none.
func (h History) untilOld(age time.Duration) time.Duration {
	if age == 0 {
		return 0
	}
	wait := age + age/20 // Excess tolerates 5% more
	log := h.Store.Log()
	if oldest, ok := log.Get(log.Floor() + 1); ok {
		wait -= max(h.Clock().Sub(oldest.At), 0) // its time may be in the future
	}
	return max(wait, minAgeCheck)
}

// retention returns the limits in the cluster's spec.
func (h History) retention() (store.Retention, error) {
	c := store.Clusters.Get(h.Store.Root(), h.ClusterID)
	if c == nil {
		return store.Retention{}, nil // the cluster is still starting: keep everything
	}
	return retention(&c.Spec.History)
}

// retention returns the limits for a spec's history. Validation has made sure that the numbers fit into an int.
func retention(h *api.HistoryConfig) (store.Retention, error) {
	keep := store.Retention{
		Revisions: cmp.Or(int(h.Revisions), defaultHistoryRevisions), Bytes: cmp.Or(int(h.Bytes), defaultHistoryBytes),
		Recent: defaultHistoryRecent,
	}
	for _, d := range []struct {
		name  string
		given *types.Duration
		set   *time.Duration
	}{{"recent", h.Recent, &keep.Recent}, {"age", h.Age, &keep.Age}} {
		if d.given == nil {
			continue
		}
		var err error
		if *d.set, err = types.DurationFromProto(d.given); err != nil {
			return keep, fmt.Errorf("cluster: spec.history.%s: %w", d.name, err)
		}
	}
	return keep, nil
}
