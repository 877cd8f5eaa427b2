package engines

import (
	"fmt"
	"net/url"
	"slices"
	"testing"
	"time"

	dockerswarm "github.com/moby/moby/api/types/swarm"

	"holdfast/internal/testsupport/figures"
)

// BenchmarkListsBesideSwarm makes the calls of proxies and dashboards at an engine's socket. The two systems differ by less than a machine
// does from one minute to the next, so both clusters run at once, and take turns with each call.
func BenchmarkListsBesideSwarm(b *testing.B) {
	const stackLabel = "com.docker.stack.namespace"
	stock, ours := startStock(b), startHoldfast(b)
	both := []sampler{stock, ours}

	table := figures.Table{{"call at a manager engine's socket", "stock swarm", "Holdfast", "ratio"}}
	// prepare returns the socket and the path of a call.
	row := func(name string, rounds int, prepare func(s sampler, round int) (timedAPI, string)) {
		time.Sleep(2 * time.Second)
		for round := range rounds {
			for _, s := range both {
				api, path := prepare(s, round)
				time.Sleep(20 * time.Millisecond) // for what the other system has left to do
				s.once(name, func() { api.call(path, nil, nil) })
			}
			slices.Reverse(both)
		}
		theirs, own := median(stock.samples[name]), median(ours.samples[name])
		table.Add(name, fmt.Sprintf("%.3g", theirs), fmt.Sprintf("%.3g", own), fmt.Sprintf("**%.2f**", own/theirs))
	}
	atLeader := func(path string) func(sampler, int) (timedAPI, string) {
		return func(s sampler, _ int) (timedAPI, string) { return s.atEngine, path }
	}

	web := specOf("web", 6)
	web.Labels = map[string]string{stackLabel: "shop"}
	for _, s := range both {
		s.api.call("/services/create", web, nil)
		s.api.await("web", 6, dockerswarm.TaskStateRunning, "app:1", 50*time.Millisecond)
		s.forManyServices(s.createStopped)
	}
	row("list 1,000 services", 3*quickSamples, atLeader("/services?status=true"))
	row("list them right after a write", 3*quickSamples, func(s sampler, round int) (timedAPI, string) {
		s.api.update(fmt.Sprint("s", round), func(spec *dockerswarm.ServiceSpec) { spec.Labels = map[string]string{"changed": "true"} })
		return s.atEngine, "/services?status=true"
	})

	for _, s := range both {
		s.createPending("big")
	}
	row("list 10,000 tasks", quickSamples, atLeader("/tasks"))
	row("list a stack's 6 tasks among them", quickSamples, atLeader("/tasks?"+filter("label", stackLabel+"=shop")))
	row("list a service's 6 running tasks", quickSamples, func(s sampler, _ int) (timedAPI, string) { return s.atEngine, s.asTraefik() })
	row("the same at a follower's engine", quickSamples, func(s sampler, _ int) (timedAPI, string) { return s.atFollower, s.asTraefik() })
	figures.Report(b, "swarm-lists", table)
}

// asTraefik returns the path at which Traefik lists the tasks of the service web.
func (s sampler) asTraefik() string {
	var web dockerswarm.Service
	s.api.call("/services/web", nil, &web)
	return "/tasks?filters=" + url.QueryEscape(fmt.Sprintf(`{"service":[%q],"desired-state":["running"]}`, web.ID))
}
