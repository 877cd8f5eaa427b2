package page

import (
	"context"
	"sync"

	"holdfast/cmd/ctl/internal/containers/diagnosis"
)

// lastError is the line with which a failed task has most likely explained its end.
type lastError struct {
	Task link
	Line string
}

// lastWords remembers the last errors that the overview shows. The log of a task that has ended does not change, so it is read only once.
// The zero value is ready to use, and it is safe for concurrent use.
type lastWords struct {
	mu     sync.Mutex
	byTask map[string]string
}

// add gives each problem with a suspect its last error, if the user may read logs. The overview is of use without them.
func (w *lastWords) add(ctx context.Context, q *request, problems []problem) {
	if !q.mayReadLogs() || q.noLeader {
		return
	}
	w.mu.Lock()
	known := w.byTask // it is replaced, and never changed
	w.mu.Unlock()

	var reading sync.WaitGroup
	lines := make([]*string, len(problems))
	for i, p := range problems {
		if line, isKnown := known[p.suspect.GetID()]; isKnown {
			lines[i] = &line
		} else if p.suspect != nil {
			reading.Go(func() {
				if log, err := diagnosis.LogEnd(ctx, q.client, p.suspect); err == nil {
					lines[i] = new(log.LastError())
				}
			})
		}
	}
	reading.Wait()

	shown := map[string]string{}
	for i, line := range lines {
		if line == nil {
			continue
		}
		t := problems[i].suspect
		shown[t.ID] = *line
		if *line != "" {
			problems[i].LastError = &lastError{taskLink(t), *line}
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.byTask = shown
}
