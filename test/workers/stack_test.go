package workers_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/api/holdfast"
	"holdfast/test/testcluster"
)

// An atomic deployment fails, and the leader is killed at that moment. The stack goes back to the release before, and its tasks run again. A client
// that waits says what has happened.
func TestAtomicDeployment(t *testing.T) {
	const tasks = 4
	f := newFleet(t, 3, 2)
	deploy := func(image string, flags ...string) testcluster.Result {
		file := filepath.Join(t.TempDir(), "shop.yml")
		spec := fmt.Sprintf("services: {web: {image: %q, deploy: {replicas: %d, update_config: {parallelism: 2, monitor: 1s}}}}\n", image, tasks)
		if err := os.WriteFile(file, []byte(spec), 0o600); err != nil {
			t.Fatal(err)
		}
		return f.Ctl(append(append([]string{"stack", "deploy", "-c", file}, flags...), "shop")...)
	}
	if r := deploy("app:1"); r.Code != 0 || !strings.Contains(r.Err, "shop_web: 4 out of 4 tasks") {
		t.Fatalf("the first release: %+v", r)
	}
	leader, killed := f.Leader(), make(chan string)
	go func() { // as soon as the release has failed
		for {
			h, err := history(t.Context(), leader)
			if err != nil || strings.Contains(h, "failed") {
				leader.Kill()
				killed <- h
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
	r := deploy("fails:2", "--atomic")
	if h := <-killed; h != "1 superseded, 2 failed" {
		t.Errorf("the leader was killed when the history was %s", h)
	}
	const reason = "error: stack shop: release 2 has failed: service shop_web: update paused due to failure or early termination of task "
	const back = "the stack is back at release 1, which was deployed again as release 3"
	if r.Code != 1 || !strings.Contains(r.Err, reason) || !strings.Contains(r.Err, back) {
		t.Errorf("the second release: %+v", r)
	}
	if h, err := history(t.Context(), f.Leader()); err != nil || h != "1 superseded, 2 failed, 3 deployed" {
		t.Errorf("the history is %s, %v", h, err)
	}
	f.wait("containers", tasks, running)
}

// history returns the releases of the stack shop as a member knows them, such as "1 superseded, 2 deployed".
func history(ctx context.Context, m *testcluster.Member) (string, error) {
	r, err := m.NoRetryClient().Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: "shop"})
	var all []string
	for _, one := range r.GetReleases() {
		all = append(all, fmt.Sprint(one.Number, " ", one.Status))
	}
	return strings.Join(all, ", "), err
}
