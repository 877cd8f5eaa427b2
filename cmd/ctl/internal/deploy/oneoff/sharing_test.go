package oneoff_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/cmd/ctl/internal/deploy/oneoff"
	"holdfast/internal/testsupport/prereq"
)

func TestStoppedServiceWaitsForItsCommand(t *testing.T) {
	const file = `{services: {db: {image: "db:1", volumes: ["data:/data"]}}, volumes: {data: {}}}`
	for shares, code := range map[bool]int{false: 6, true: 0} {
		play(t, fmt.Sprint("shares ", shares), func(s *scene) {
			s.ctl(0, "stack deploy -c - s", file)
			s.ctl(0, "service scale s_db=0")
			s.start(oneoff.Options{Service: "s_db", ShareVolumes: shares})
			s.ctl(code, "stack deploy -c - s", file)
			s.ctl(code, "service scale s_db=1")

			s.ends(0, "", 0)
			s.ctl(0, "stack deploy -c - s", file)
		})
	}
}

// A database has used up its restarts, and a command repairs its volume.
func TestCrashedServiceWaitsForItsCommand(t *testing.T) {
	prereq.Long(t)
	const file = `{volumes: {data: {}}, services: {db: {image: "crashes:1", volumes: ["data:/data"], secrets: [key],
  deploy: {restart_policy: {max_attempts: 1}}}}, secrets: {key: {environment: KEY}}}`
	const update, create = "service update -d s_db ", "service rm s_db; service create -d --name s_db "
	for lines, code := range map[string]int{
		"stack deploy -d -c - s":                                      6,
		"stack deploy -c - s":                                         6,
		update + "--force":                                            6,
		update + "--image db:2":                                       6,
		"service scale -d s_db=2":                                     6,
		"secret rotate -d s_key -":                                    6,
		"service rm s_db; stack deploy -c - s":                        6,
		"service rm s_db; service restore s_db":                       6,
		create + "--mount src=s_data,dst=/d db:1":                     6,
		create + "--mount src=s_data,dst=/d --mode global db:1":       6,
		create + "--mount src=s_data,dst=/d --mode replicated-job db": 6,
		create + "--mount src=s_data,dst=/d --replicas 0 db:1":        0,
		create + "--mount src=s_data,dst=/d,readonly db:1":            0,
		create + "--mount src=other,dst=/data db:1":                   0,
		update + "--label-add a=b":                                    0,
		update + "--mount-rm /data":                                   0,
		update + "--constraint-add node.id!=NODE":                     0,
		"service scale s_db=0; " + update + "--image db:2":            0,
	} {
		play(t, lines, func(s *scene) {
			s.ctl(0, "stack deploy -d -c - s", file)
			time.Sleep(time.Minute)
			s.start(oneoff.Options{Service: "s_db"})

			last := strings.ReplaceAll(lines, "NODE", s.container().Node)
			if first, rest, ok := strings.Cut(last, ";"); ok {
				s.ctl(0, first)
				last = rest
			}
			if out := s.ctl(code, last, file); code != 0 && !strings.Contains(out, "ctl service rm s_db-run_") {
				s.t.Errorf("the refusal names no way out: %s", out)
			}
			s.ends(0, "", 0)
		})
	}
}

// The refusal advises to remove the job, whose container then writes until it has stopped.
func TestServiceWaitsForARemovedCommand(t *testing.T) {
	play(t, "scale", func(s *scene) {
		s.ctl(0, "service create --name db --replicas 0 --mount source=data,target=/d db:1")
		s.start(oneoff.Options{Service: "db"})
		s.ctl(0, "service rm "+s.jobs()[0])

		if out := s.ctl(6, "service scale db=1"); !strings.Contains(out, "is still stopping") {
			s.t.Errorf("the refusal is %s", out)
		}
		time.Sleep(10 * time.Second)
		s.ctl(0, "service scale db=1")
	})
}

func TestRollbacksWarnOfACommand(t *testing.T) {
	const file = `{volumes: {data: {}}, services: {db: {image: "db:1", volumes: ["data:/data"]}}}`
	for _, line := range []string{"service rollback --dry-run --to 1 s_db", "stack rollback --to 1 s"} {
		play(t, line, func(s *scene) {
			s.ctl(0, "stack deploy -c - s", file)
			s.ctl(0, "service scale s_db=0")
			s.start(oneoff.Options{Service: "s_db"})

			if out := s.ctl(0, line); !strings.Contains(out, "warning: the one-off command s_db-run_") {
				s.t.Errorf("got %s", out)
			}
			s.ends(0, "", 0)
		})
	}
}

// A scaling may return before the engine has reported that a task is gone.
func TestCommandWaitsForAStoppingTask(t *testing.T) {
	play(t, "a slow stop", func(s *scene) {
		s.ctl(0, "service create --name db --mount source=data,target=/d slow:1")
		s.ctl(0, "service scale -d db=0")
		s.start(oneoff.Options{Service: "db"})
		s.ends(0, "", 0)
	})
}

// A command in a slot that the service no longer has keeps only that slot from starting.
func TestOtherSlotsMayStart(t *testing.T) {
	for _, source := range []string{"data", "{{.Service.Name}}{{.Task.Slot}}"} {
		play(t, source, func(s *scene) {
			s.ctl(0, "service create --name db --replicas 2 --mount source="+source+",target=/d db:1")
			s.ctl(0, "service scale db=1")
			time.Sleep(5 * time.Second)
			s.start(oneoff.Options{Service: "db", Slot: 2})

			s.ctl(0, "service update --image db:2 db")
			s.ctl(6, "service scale db=2")
			s.ends(0, "", 0)
		})
	}
}
