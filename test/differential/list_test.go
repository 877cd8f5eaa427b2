package differential

import (
	"slices"
	"strings"
	"testing"

	"holdfast/test/testcluster"
)

func TestEachDifferenceHasAScript(t *testing.T) {
	all := scripts(t)
	for _, d := range differences() {
		if !slices.ContainsFunc(all, func(s *scenario) bool { return slices.Contains(s.differs, d.name) }) {
			t.Errorf("no script shows %s", d.name)
		}
	}
}

// The whole list must not excuse managers that get an option wrong. Holdfast plays both sides here, one of them with a wrong option.
func TestListExcusesNoFault(t *testing.T) {
	testcluster.OnlyInSoak(t) // it tests the comparison, and not the product
	const update, failing = "update web image=v2", "image v2 run=3s exit=1\nupdate web image=v2 restart-condition=none"
	const unhealthy = "image v2 health=1m run=3s exit=1\nupdate web image=v2"
	manyUpdates := strings.Repeat("update web force\nwait 30s\n", 7) + "wait 1s"
	for _, tc := range []struct{ right, wrong, event string }{
		{"", "restart-delay=0s", "exit web 1 1"},
		{"", "restart-delay=10s", "exit web 1 1"},
		{"restart-condition=on-failure", "", "exit web 1 0"},
		{"image=bad restart-max-attempts=3", "image=bad restart-max-attempts=2", ""},
		{"", "update-parallelism=2", update},
		{"", "update-order=start-first", update},
		{"update-order=start-first", "", update},
		{"update-delay=10s", "", update},
		{"", "update-delay=10s", update},
		{"", "update-failure-action=continue", failing},
		{"update-failure-action=continue", "", failing},
		{"update-failure-action=rollback", "", failing},
		{"update-max-failure-ratio=0.5", "", failing},
		{"update-parallelism=2", "", failing},
		{"", "update-parallelism=2", failing},
		{"update-parallelism=0", "update-parallelism=2", failing},
		{"", "update-order=start-first", unhealthy},
		{"update-order=start-first", "", unhealthy},
		{"update-failure-action=rollback update-parallelism=2", "update-failure-action=rollback", unhealthy},
		{"update-max-failure-ratio=0.7", "update-max-failure-ratio=0.5", unhealthy},
		{"", "restart-max-delay=1m", "image v1 run=2s exit=1\nexit web 1 1"},
		{"restart-max-attempts=2", "restart-max-attempts=2\nhistory -1", manyUpdates},
		{"restart-max-attempts=2", "restart-max-attempts=2\nhistory 4", manyUpdates},
		{"restart-max-attempts=2\nhistory 4", "restart-max-attempts=2", manyUpdates},
		{"", "replace-after=never", "kill n1"},
		{"", "update-order=start-first", "drain n1"},
	} {
		script := func(options string) *scenario {
			s, err := parse("image bad run=2s exit=1\ncreate web replicas=3 " + options + "\nobserve 5s\n" + tc.event + "\nobserve 2m")
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		right := script(tc.right)
		if v := compare(right, playOurs(t, script(tc.wrong)), playOurs(t, right), differences()); len(v.faults) == 0 {
			t.Errorf("%q passes for %q in %q: %q", tc.wrong, tc.right, tc.event, v.excused)
		}
	}
}
