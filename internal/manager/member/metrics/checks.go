package metrics

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"holdfast/manager/state/raft"
)

// maxBehind is how long a manager may apply nothing, although there is something to apply, and how long one write may hold up all others.
const maxBehind = 10 * time.Second

// checks finds out whether this manager works: whether its raft node answers, its disk writes, and its store applies what is committed.
type checks struct {
	mu      sync.Mutex
	from    *Sources // nil while this manager starts
	applied uint64
	since   time.Time // when applied was new, or everything was applied
	writer  uint64
	writing time.Time // when writer was new
}

type check struct {
	name string
	err  error
}

func (c *checks) watch(s Sources) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.from, c.since = &s, s.Clock()
}

// live answers whether this manager works. If not, a restart may help.
func (c *checks) live(w http.ResponseWriter, r *http.Request) {
	results, _ := c.run(r.Context())
	answer(w, r, results)
}

// ready answers whether this manager also has a leader, so that it can serve requests.
func (c *checks) ready(w http.ResponseWriter, r *http.Request) {
	answer(w, r, c.all(r.Context()))
}

func (c *checks) all(ctx context.Context) []check {
	results, st := c.run(ctx)
	leader := check{name: "leader"}
	if st.Leader == 0 {
		leader.err = errors.New("no leader is known")
	} else if st.Behind {
		leader.err = errors.New("this manager has not caught up with the leader")
	}
	if st.Damaged { // not a check of liveness: a restart would lose the state in memory, from which the manager repairs its files
		results = append(results, check{"files", errors.New("the Raft log or the snapshot is damaged, and is not repaired yet")})
	}
	return append(results, leader)
}

func (c *checks) run(ctx context.Context) ([]check, raft.Status) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.from == nil {
		return []check{{name: "start"}}, raft.Status{}
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	st, err := c.from.Node.Status(ctx)
	if err != nil {
		return []check{{"raft", err}}, st
	}
	disk, store := check{name: "disk"}, check{name: "store"}
	if st.Stalled {
		disk.err = errors.New("a write to the Raft log is taking too long")
	}
	now := c.from.Clock()
	if st.Applied != c.applied || st.Applied == st.Commit {
		c.applied, c.since = st.Applied, now
	}
	if behind := now.Sub(c.since); behind > maxBehind {
		store.err = fmt.Errorf("no log entry has been applied for %v, and %d entries are waiting", behind.Round(time.Second),
			st.Commit-st.Applied)
	}
	if w := c.from.Store.Writer(); w == 0 || w != c.writer {
		c.writer, c.writing = w, now
	}
	if held := now.Sub(c.writing); held > maxBehind {
		store.err = fmt.Errorf("one write has blocked all other writes for %v", held.Round(time.Second))
	}
	return []check{{name: "raft"}, disk, store}, st
}

// Guard runs the checks each second until ctx ends, and calls stepDown while this manager leads and its store is stuck. Raft itself steps down
// if the disk is.
func (m *Metrics) Guard(ctx context.Context, stepDown func(ctx context.Context, reason error)) error {
	for {
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return nil
		}
		results, st := m.checks.run(ctx)
		for _, c := range results {
			if c.name == "store" && c.err != nil && st.Leading {
				stepDown(ctx, c.err)
			}
		}
	}
}

// answer writes the results. Without ?verbose, it shows only what has failed.
func answer(w http.ResponseWriter, r *http.Request, results []check) {
	text, failed := describe(results, r.URL.Query().Has("verbose"))
	if failed {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	fmt.Fprint(w, text) //nolint:errcheck // the caller has gone
}

func describe(results []check, verbose bool) (_ string, failed bool) {
	var text strings.Builder
	for _, c := range results {
		switch {
		case c.err != nil:
			failed = true
			fmt.Fprintf(&text, "[-] %s: %v\n", c.name, c.err)
		case verbose:
			fmt.Fprintf(&text, "[+] %s\n", c.name)
		}
	}
	if !failed {
		text.WriteString("ok\n")
	}
	return text.String(), failed
}
