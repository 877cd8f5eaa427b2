package pipeline_test

import (
	"slices"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/pipeline"
)

func outcomeOf(p *pipeline.Pending) string {
	switch err, known := p.Outcome.Known(); {
	case !known:
		return "waiting"
	case err == nil:
		return "committed"
	case errkind.Is(err, errkind.NoLeader):
		return "not done"
	}
	return "unknown"
}

// The queue says that nothing was done only if raft cannot commit the transaction any more.
func TestOutcomes(t *testing.T) {
	const term = 1
	for name, c := range map[string]struct {
		event func(*pipeline.Queue)
		want  []string // of a transaction that was proposed, and of one that was not
	}{
		"a commit":   {func(q *pipeline.Queue) { q.Commit(&holdfast.Entry{}, term, 1, func() {}) }, []string{"committed", "waiting"}},
		"a loss":     {func(q *pipeline.Queue) { q.Lose(term) }, []string{"waiting", "not done"}},
		"a refusal":  {func(q *pipeline.Queue) { q.TakeBack(term, func([]*pipeline.Pending) {}) }, []string{"not done", "not done"}},
		"a new term": {func(q *pipeline.Queue) { q.FailBefore(term + 1) }, []string{"not done", "not done"}},
		"a stop":     {(*pipeline.Queue).Stop, []string{"unknown", "not done"}},
	} {
		var q pipeline.Queue
		q.Init(10, 1<<20, 1<<20)
		q.Elect(term)
		push := func(revision uint64) *pipeline.Pending {
			txn := &holdfast.Transaction{Revision: revision, Term: term}
			p, err := pipeline.NewPending(changelog.EntryOf(txn, 0), txn)
			if err != nil {
				t.Fatal(err)
			}
			q.Push(p)
			return p
		}

		proposed := push(1)
		q.Next(term, func() *holdfast.VersionLimits { return nil }, nil)
		queued := push(2)
		c.event(&q)

		if got := []string{outcomeOf(proposed), outcomeOf(queued)}; !slices.Equal(got, c.want) {
			t.Errorf("after %s, the outcomes are %q, want %q", name, got, c.want)
		}
	}
}
