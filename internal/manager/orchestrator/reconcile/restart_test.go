package reconcile

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

// pauses lets each task run for some time and end, and returns the seconds until the next one may start. It ends when the slot gives up.
func (f *fixture) pauses(runs time.Duration, ends string) (seconds []int) {
	for n := 1; n <= 8; n++ {
		f.report(fmt.Sprintf("t%d@a running", n))
		f.pass(runs)
		f.report(fmt.Sprintf("t%d %s", n, ends))
		if task.Final(f.Tasks[len(f.Tasks)-1]) {
			break
		}
		pause := 0
		for ; task.Held(f.task(fmt.Sprint("t", n+1))) && pause < 1000; pause++ {
			f.pass(time.Second)
		}
		seconds = append(seconds, pause)
	}
	return seconds
}

func TestRestartPolicy(t *testing.T) {
	const delay, short = 5 * time.Second, time.Second
	backsOff := func(s *api.ServiceSpec) { s.RestartMaxDelay = types.DurationProto(5 * time.Minute) }
	even := slices.Repeat([]int{5}, 8)
	for name, c := range map[string]struct {
		policy func(*api.ServiceSpec)
		runs   time.Duration
		ends   string
		want   []int
	}{
		"crashes":                    {restarts(delay, 0, 0), short, "failed", even},
		"crashes back off":           {backsOff, short, "failed", []int{5, 10, 20, 40, 80, 160, 300, 300}},
		"rare failures do not":       {backsOff, stableAfter, "failed", even},
		"nor does exit 0":            {backsOff, short, "complete", even},
		"a long delay holds":         {restarts(10*time.Minute, 2, 0), short, "failed", []int{600, 600}},
		"attempts":                   {restarts(delay, 3, 0), time.Hour, "failed", []int{5, 5, 5}},
		"attempts with exit 0":       {restarts(delay, 2, 0), short, "complete", []int{5, 5}},
		"stopped by somebody else":   {restarts(delay, 1, 0), short, "shutdown", []int{5}},
		"attempts within the window": {restarts(delay, 2, time.Hour), 20 * time.Minute, "failed", []int{5, 5}},
		"attempts beyond the window": {restarts(delay, 2, time.Hour), 40 * time.Minute, "failed", even},
		"none":                       {noRestart, short, "failed", nil},
		"lost with the engine":       {restarts(delay, 1, 0), short, "orphaned", make([]int, 8)},
		"lost with condition none":   {noRestart, short, "orphaned", nil},
	} {
		for _, history := range []int{-1, 0, 2} {
			t.Run(fmt.Sprint(name, "/history ", history), func(t *testing.T) {
				f := newFixture(t, c.policy)
				f.HistoryLimit = history
				if got := f.pauses(c.runs, c.ends); !slices.Equal(got, c.want) {
					t.Errorf("pauses of %v seconds, want %v", got, c.want)
				}
			})
		}
	}
}

func TestRejectedTaskWaitsForItsDelay(t *testing.T) {
	f := newFixture(t, restarts(time.Minute, 0, 0))
	f.report("t1@a rejected", "t2@a rejected")
	f.pass(59 * time.Second)
	f.want("t2 ready restart_delay")
	f.pass(time.Second)
	f.want("t3 ready restart_delay")
}

func TestDelayOutlastsItsTask(t *testing.T) {
	f := newFixture(t, restarts(time.Hour, 0, 0))
	f.report("t1@a complete", "t2@a ready")
	f.nodeA(down)
	f.report("t3@b ready")
	f.pass(59 * time.Minute)
	f.want("t2 shutdown, t3 ready restart_delay")
	f.pass(time.Minute)
	f.want("t2 shutdown, t3 running")
}

func TestEndedStaysEnded(t *testing.T) {
	f := newFixture(t, restarts(0, 1, time.Minute), constrained)
	f.report("t1@a failed", "t2@a failed")
	f.pass(time.Hour)
	f.nodeA(label)
	f.nodeA(down)
	delete(f.nodes, "a")
	f.change(replicas(2))
	f.want("t2 shutdown final, t3 running")
	f.report("t3@b running")
	f.change(newImage)
	f.want("t3 running, t4 running")
}

// Tasks that another orchestrator has written have no SlotState, and may still be wanted after their last attempt.
func TestAttemptsAreAdopted(t *testing.T) {
	f := newFixture(t, restarts(time.Minute, 2, 0))
	f.HistoryLimit = 5
	adopt := func() {
		for _, t := range f.Tasks {
			t.SlotState = nil
		}
		f.settle()
	}
	f.report("t1@a failed")
	adopt()
	f.want("t1 shutdown, t2 ready restart_delay")
	f.pass(time.Minute)
	f.report("t2@a failed")
	f.pass(2 * time.Minute)
	adopt()
	f.task("t3").NodeID, f.task("t3").Status.State = "a", api.TaskState_FAILED
	adopt()
	f.want("t1 shutdown, t2 shutdown, t3 shutdown final")
}
