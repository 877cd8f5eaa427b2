package metrics

import (
	"time"

	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// deletions describes the resources that are being deleted.
type deletions struct {
	count  int
	oldest time.Duration // the age of the oldest mark, or 0
}

func surveyDeletions(tx store.ReadTx, now time.Time) (deletions, error) {
	marked, err := store.Resources.Find(tx, store.ByField(kinds.FieldDeleting, "true"))
	if err != nil {
		return deletions{}, err
	}

	var d deletions
	for r := range marked {
		d.count++
		d.oldest = max(d.oldest, now.Sub(store.Time(r.DeletedAt)))
	}
	return d, nil
}

// deletionFamilies returns the metrics that show a stuck finalizer.
func deletionFamilies() []family {
	onLeader := func(read func(deletions) float64) func(*view, emit) {
		return func(v *view, emit emit) {
			if v.node.Leading {
				emit(read(v.objects.deletions))
			}
		}
	}
	return []family{
		gauge("holdfast_resources_deleting", "Number of deleted resources that wait for their children or finalizers."+leaderOnly,
			onLeader(func(d deletions) float64 { return float64(d.count) })),
		gauge("holdfast_resources_deleting_oldest_seconds", "Age of the oldest unfinished deletion of a resource, or 0."+leaderOnly,
			onLeader(func(d deletions) float64 { return d.oldest.Seconds() })),
	}
}
