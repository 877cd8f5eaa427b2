package member

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
)

// changes returns what the swarm has done since the last call.
func (d *docker) changes() (said string) {
	d.with(func() { said, d.said = strings.Join(d.said, ", "), nil })
	return said
}

// enrolled returns the directory of a follower that the swarm knows. If it has a vote, its roster knows that, too.
func (d *docker) enrolled(t *testing.T, hasVote bool) string {
	t.Helper()
	dir := t.TempDir()
	d.with(func() { d.hasVote = hasVote })
	_, err := Enroll(t.Context(), dir, d.addr, d.manager)
	noError(t, err)
	d.changes()
	return dir
}

func observe(t *testing.T, dir string, logger *slog.Logger) *Observer {
	t.Helper()
	o, err := Observe(dir, logger)
	noError(t, err)
	t.Cleanup(func() { noError(t, o.forward.conns.close()) })
	return o
}

func TestEnroll(t *testing.T) {
	d, dir := newDocker(t), t.TempDir()
	if _, err := Observe(dir, slog.New(slog.DiscardHandler)); !errkind.Is(err, errkind.Refused) {
		t.Errorf("observing before enrolling: %v", err)
	}

	for _, refusal := range []struct {
		name, token string
		kind        errkind.Kind
		changes     string
	}{
		{"a token of another swarm", ca.NewToken([]byte("other")), errkind.Invalid, ""},
		{"a token that was replaced", ca.NewToken(d.root.Certificate), errkind.Invalid, ""},
		{"a worker's token", d.worker, errkind.Refused, "node DRAIN"},
	} {
		_, err := Enroll(t.Context(), dir, d.addr, refusal.token)
		if changes := d.changes(); !errkind.Is(err, refusal.kind) || changes != refusal.changes {
			t.Errorf("%s: got %v, and the swarm did %q", refusal.name, err, changes)
		}
	}

	// The second call keeps the certificate of the first.
	for _, want := range []string{"node DRAIN", ""} {
		swarm, err := Enroll(t.Context(), dir, d.addr, d.manager)
		if changes := d.changes(); err != nil || swarm != (Swarm{ID: "swarm", NodeID: "n", Managers: 1}) || changes != want {
			t.Errorf("got %+v, %v, and the swarm did %q, want %q", swarm, err, changes, want)
		}
	}
}

func TestLeave(t *testing.T) {
	lost := status.Error(codes.Unavailable, "no leader")
	for _, c := range []struct {
		name    string
		hasVote bool
		fails   []error
		changes string
	}{
		{"without a vote", false, nil, "remove n"},
		{"with a vote", true, nil, "leave, remove n"},
		{"the leader is lost after the vote is removed", true, []error{nil, lost}, "leave, remove n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := newDocker(t)
			dir := d.enrolled(t, c.hasVote)
			d.with(func() { d.fails = c.fails })

			// The second call finds nothing to do.
			for _, want := range []string{c.changes, ""} {
				noError(t, Leave(t.Context(), dir))
				if changes := d.changes(); changes != want {
					t.Errorf("the swarm did %q, want %q", changes, want)
				}
			}
		})
	}
}

// The directory stays a voter's until the leader lists the node without a vote, because a takeover relies on that.
func TestObserverGivesUpVote(t *testing.T) {
	d := newDocker(t)
	dir := d.enrolled(t, true)
	noError(t, os.MkdirAll(filepath.Join(folder(dir).voterLog(), "log"), 0o700))
	var log strings.Builder
	o := observe(t, dir, slog.New(slog.NewTextHandler(&log, nil)))

	for _, step := range []struct {
		name        string
		lacksQuorum bool
		fails       []error
		changes     string
		logged      string
		hasVote     bool
	}{
		{name: "the swarm has no leader", lacksQuorum: true, logged: "docker swarm init --force-new-cluster", hasVote: true},
		{name: "the leader refuses", fails: []error{status.Error(codes.Unknown, "loss of quorum")}, hasVote: true},
		{name: "the leader removes the vote", changes: "leave", hasVote: true},
		{name: "the leader lists no vote", logged: "has given up its vote"},
		{name: "the swarm loses its leader later", lacksQuorum: true},
	} {
		log.Reset()
		d.with(func() { d.lacksQuorum, d.fails = step.lacksQuorum, step.fails })
		noError(t, o.locate(t.Context()))

		if changes := d.changes(); changes != step.changes || HasVote(dir) != step.hasVote {
			t.Errorf("%s: the swarm did %q, and the directory has a vote: %t", step.name, changes, HasVote(dir))
		}
		if isSilent := log.Len() == 0; isSilent != (step.logged == "") || !strings.Contains(log.String(), step.logged) {
			t.Errorf("%s: the log has %q, want %q", step.name, &log, step.logged)
		}
	}
	if members := o.roster.members(); len(members) != 1 {
		t.Errorf("the roster still has the voter: %v", members)
	}
}

// A voter that was interrupted while it joined has a vote in the swarm, but no log.
func TestObserverGivesUpVoteWithoutLog(t *testing.T) {
	d := newDocker(t)
	o := observe(t, d.enrolled(t, true), slog.New(slog.DiscardHandler))
	noError(t, o.locate(t.Context()))
	if changes := d.changes(); changes != "leave" {
		t.Errorf("the swarm did %q", changes)
	}
}

func TestCallsGoToLeader(t *testing.T) {
	d := newDocker(t)
	o := observe(t, d.enrolled(t, false), slog.New(slog.DiscardHandler))
	call := func() error {
		_, err := api.NewControlClient(o.Control()).GetNode(t.Context(), &api.GetNodeRequest{NodeID: "n"})
		return errkind.FromStatus(err)
	}
	if err := call(); !errkind.Is(err, errkind.NoLeader) {
		t.Errorf("before the leader is known: %v", err)
	}

	noError(t, o.locate(t.Context()))
	if err := call(); err != nil || o.Leader() != d.addr {
		t.Errorf("with the leader at %q: %v", o.Leader(), err)
	}

	// A call that is in progress ends with the leadership.
	_, inProgress, cancel, err := o.forward.leader(t.Context())
	noError(t, err)
	defer cancel()
	d.with(func() { d.lacksQuorum = true })
	noError(t, o.locate(t.Context()))
	<-inProgress.Done()
	if err := cause(inProgress, t.Context(), inProgress.Err()); !errkind.Is(errkind.FromStatus(err), errkind.NoLeader) || o.Leader() != "" {
		t.Errorf("after the leader is lost, it is at %q, and a call ends with %v", o.Leader(), err)
	}
}
