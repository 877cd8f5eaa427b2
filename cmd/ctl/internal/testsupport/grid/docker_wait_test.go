package grid

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/testsupport/simcluster"
	"holdfast/test/differential/world"
)

const (
	dockerPoll = 200 * time.Millisecond
	// dockerPatience is when a user interrupts docker, which has no timeout of its own.
	dockerPatience = 3 * time.Minute
)

// waitAsDocker waits for web as the docker CLI does.
func (p *player) waitAsDocker() simcluster.Result {
	cli := &world.Command{Exit: world.Waiting}
	var shown world.Service
	var revision uint64

	time.Sleep(time.Millisecond) // the first request does not race with the controllers
	for began := time.Now(); time.Since(began) < dockerPatience; time.Sleep(dockerPoll) {
		// Most polls would get the same answers as the one before, and would only cost time.
		if now := p.cluster.Manager.Revision(); now != revision {
			var err error
			if shown, err = p.inspect(); err != nil {
				return resultOf(err)
			}
			revision = now
		}

		cli.Poll(shown, int(time.Since(began)/dockerPoll))
		switch cli.Exit {
		case world.Waiting:
		case world.Errored:
			return simcluster.Result{Code: 1, Output: "the update is " + shown.Update}
		default:
			return simcluster.Result{Output: "the service has converged; the state of its update: " + shown.Update}
		}
	}
	return simcluster.Result{Code: simcluster.Interrupted, Output: "the state of the update: " + shown.Update}
}

// inspect returns what the docker CLI reads in one round.
func (p *player) inspect() (shown world.Service, _ error) {
	var s struct {
		ID           string
		UpdateStatus struct{ State string }
		Spec         struct {
			Mode struct{ Replicated struct{ Replicas int } }
		}
	}
	if err := p.cluster.Docker(http.MethodGet, "/services/"+web, nil, &s); err != nil {
		return shown, err
	}
	shown = world.Service{Update: s.UpdateStatus.State, Replicas: s.Spec.Mode.Replicated.Replicas, Monitor: int(p.monitor() / dockerPoll)}

	var tasks []struct {
		Slot                 uint64
		NodeID, DesiredState string
		Status               struct{ State string }
	}
	filters := url.QueryEscape(`{"service": {"` + s.ID + `": true}, "_up-to-date": {"true": true}}`)
	if err := p.cluster.Docker(http.MethodGet, "/tasks?filters="+filters, nil, &tasks); err != nil {
		return shown, err
	}

	state := func(word string) world.State { return world.State(api.TaskState_value[strings.ToUpper(word)]) }
	slots := map[uint64]bool{}
	for _, t := range tasks {
		if p.isGlobal {
			t.Slot = uint64(t.NodeID[1] - '0')
		}
		slots[t.Slot] = true
		shown.UpToDate = append(shown.UpToDate, world.Task{Number: t.Slot, Desired: state(t.DesiredState), State: state(t.Status.State)})
	}

	// For a global service, the CLI waits for the first task, and then expects one on each node that has any.
	if p.isGlobal {
		shown.Replicas = max(1, len(slots))
	}
	return shown, nil
}
