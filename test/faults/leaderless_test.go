package faults

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/test/testcluster"
)

// TestForwardedToPausedLeader writes through a follower while the leader's process is paused. The follower
// must give up the forwarded call as soon as there is a new leader, not ten seconds later when the connection
// times out. A retry must then succeed at the new leader.
func TestForwardedToPausedLeader(t *testing.T) {
	c := testcluster.NewNetwork(t, 3)
	through, old := c.Followers()[0], c.Leader()
	ctx := testcluster.Context(t, testcluster.Timeout)
	before, err := create(ctx, through.Client(), "before", "") // connects the follower to the leader
	if err != nil {
		t.Fatal(err)
	}
	id := through.Client().NewRequestID()
	old.Pause()
	defer old.Resume()
	began := time.Now()
	_, err = create(ctx, through.NoRetryClient(), "web", id)
	if !errkind.Is(err, errkind.UnknownOutcome) || !strings.Contains(err.Error(), "was lost before the leader answered") {
		t.Errorf("the forwarded call ended with %v", err)
	}
	t.Logf("given up after %v", time.Since(began).Round(time.Millisecond))
	web, err := create(ctx, through.Client(), "web", id)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("done after %v", time.Since(began).Round(time.Millisecond))
	old.Resume()
	checkServices(t, c.CheckSame(), map[string]created{"before": before, "web": web})
}

// TestCtlWithoutQuorum kills two of three managers: ctl must explain the problem while it retries, and a
// local read must succeed.
func TestCtlWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := testcluster.NewNetwork(t, 3)
	if r := c.Ctl("service", "create", "--name", "web", "nginx"); r.Code != 0 {
		t.Fatalf("%+v", r)
	}
	c.CheckSame()
	var sockets []string
	for _, m := range c.Members {
		sockets = append(sockets, m.Endpoint())
	}
	for _, m := range c.Members[:2] {
		m.Kill()
	}
	left := c.Members[2]
	testcluster.Wait(t, "the last manager to notice", func(ctx context.Context) error {
		_, err := left.NoRetryClient().Objects().List(ctx, &holdfast.ListRequest{Kind: holdfast.Kind_KIND_SERVICE})
		if errkind.Is(err, errkind.NoLeader) && strings.Contains(err.Error(), "m1 (") && strings.Contains(err.Error(), "m2 (") {
			return nil
		}
		return errors.Join(errors.New("the error does not name the two managers that are down"), err)
	})
	ls := []string{"--socket", strings.Join(sockets, ","), "--timeout", "4s", "service", "ls"}
	r := c.Ctl(ls...)
	t.Logf("ctl service ls:\n%s", r.Err)
	for _, text := range []string{
		"the cluster has no leader: ", ": connection refused; ", "2 of 3 managers are needed, and ", "still trying",
		"without a leader, use --local",
	} {
		if !strings.Contains(r.Err, text) {
			t.Errorf("ctl does not print %q", text)
		}
	}
	if r.Code != 5 || r.Out != "" {
		t.Errorf("exit code %d, output %q", r.Code, r.Out)
	}
	if r := c.Ctl(append(ls, "--local")...); r.Code != 0 || !strings.Contains(r.Out, "web") || strings.Count(r.Err, "may be stale") != 1 {
		t.Errorf("ctl service ls --local: %+v", r)
	}
}
