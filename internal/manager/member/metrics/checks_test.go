package metrics_test

import (
	"context"
	"errors"
	"net/http/httptest"
	"testing"
	"time"

	"holdfast/internal/ca"
	"holdfast/internal/manager/member/metrics"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store/storetest"
)

// node is a raft node that says what a test wants.
type node struct {
	status raft.Status
	err    error
}

func (n *node) Status(context.Context) (raft.Status, error) { return n.status, n.err }

func (*node) Log() storage.Metrics { return storage.Metrics{} }

func TestChecks(t *testing.T) {
	works := raft.Status{RaftID: 1, Leader: 1, Leading: true, Commit: 7, Applied: 7}
	for _, c := range []struct {
		name        string
		change      func(*node)
		live, ready string // what they answer a minute later, with status 503 unless that is ok
	}{
		{"all is well", func(*node) {}, "ok\n", "ok\n"},
		{"no leader", func(n *node) { n.status.Leader = 0 }, "ok\n", "[-] leader: no leader is known\n"},
		{
			"the disk hangs", func(n *node) { n.status.Stalled = true }, "[-] disk: a write to the Raft log is taking too long\n",
			"[-] disk: a write to the Raft log is taking too long\n",
		},
		{
			"the store hangs", func(n *node) { n.status.Commit = 9 },
			"[-] store: no log entry has been applied for 1m0s, and 2 entries are waiting\n",
			"[-] store: no log entry has been applied for 1m0s, and 2 entries are waiting\n",
		},
		{"the loop hangs", func(n *node) { n.err = errors.New("late") }, "[-] raft: late\n", "[-] raft: late\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			n, now := &node{status: works}, storetest.Start()
			m := metrics.New()
			get := func(path string) (int, string) {
				w := httptest.NewRecorder()
				m.Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", path, nil))
				return w.Code, w.Body.String()
			}
			if code, text := get("/livez"); code != 200 || text != "ok\n" {
				t.Errorf("while it starts: %d %s", code, text)
			}
			if code, _ := get("/readyz"); code != 503 {
				t.Errorf("it is ready while it starts: %d", code)
			}
			m.Watch(metrics.Sources{
				Store: storetest.New(t), Node: n, Clock: func() time.Time { return now }, Certificate: func() ca.Period { return ca.Period{} },
			})
			if code, text := get("/readyz?verbose"); code != 200 || text != "[+] raft\n[+] disk\n[+] store\n[+] leader\nok\n" {
				t.Errorf("before: %d %s", code, text)
			}
			c.change(n)
			now = now.Add(time.Minute)
			for path, want := range map[string]string{"/livez": c.live, "/readyz": c.ready} {
				if code, text := get(path); text != want || (code == 200) != (want == "ok\n") {
					t.Errorf("%s: %d %s", path, code, text)
				}
			}
		})
	}
}
