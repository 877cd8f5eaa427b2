package engines

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	dockerswarm "github.com/moby/moby/api/types/swarm"

	"holdfast/test/testcluster"
)

// site is a cluster that is used only through Docker's API, so the same code runs against a stock swarm and against Holdfast.
type site struct {
	t       *testing.T
	dir     string    // has the socket of the API
	engines []*engine // worker1, worker2 and so on, with the image app:1
}

func newSite(t *testing.T, machines []*testcluster.Machine) *site {
	t.Helper()
	s := &site{t: t, dir: testcluster.ShortDir(t)}
	for _, machine := range machines {
		e := newEngine(t, machine)
		e.must("tag", e.image(), "app:1")
		s.engines = append(s.engines, e)
	}
	return s
}

// newStockSite starts a swarm whose first engine is its manager.
func newStockSite(t *testing.T, engines int) *site {
	t.Helper()
	machines := testcluster.NewMachines(t, engines)
	s := newSite(t, machines)
	s.dir = s.engines[0].dir
	s.docker("swarm init --advertise-addr " + machines[0].IP)
	s.join(machines[0], s.engines[1:])
	return s
}

// newHoldfastSite starts a cluster with one manager.
func newHoldfastSite(t *testing.T, engines int) *site {
	t.Helper()
	machines := testcluster.NewMachines(t, engines+1)
	s := newSite(t, machines[:engines])
	newManagersWith(t, machines[engines:], s.managerFlags())
	s.join(machines[engines], s.engines)
	return s
}

// managerFlags let the first manager serve the API.
func (s *site) managerFlags() map[int][]string {
	return map[int][]string{0: {"--listen-docker-api", "unix://" + s.dir + "/docker.sock"}}
}

func (s *site) awaitAPI() {
	s.t.Helper()
	testcluster.Wait(s.t, "Docker's API", func(ctx context.Context) error { return s.get(ctx, "/swarm", &dockerswarm.Swarm{}) })
}

func (s *site) join(manager *testcluster.Machine, engines []*engine) {
	s.t.Helper()
	s.awaitAPI()
	for _, e := range engines {
		e.must("swarm", "join", "--token", s.docker("swarm join-token -q worker"), manager.IP+":2377")
	}
}

// docker runs the docker CLI against the manager. It repeats an update that has lost against a write of the manager.
func (s *site) docker(args string) string {
	s.t.Helper()
	for tries := 1; ; tries++ {
		out, err := (&engine{dir: s.dir}).docker(strings.Fields(args)...)
		if err == nil {
			return out
		} else if tries == 5 || !strings.Contains(err.Error(), "out of sequence") {
			s.t.Fatal(err)
		}
	}
}

func (s *site) create(name, args string) {
	s.t.Helper()
	s.docker("service create --detach --no-resolve-image --name " + name + " " + args)
}

func (s *site) get(ctx context.Context, path string, reply any) error {
	return getJSON(ctx, s.dir, path, reply)
}

// getJSON asks the API whose socket is in a directory. Polling with the CLI would take the processors from the engines.
func getJSON(ctx context.Context, dir, path string, reply any) error {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", dir+"/docker.sock")
	}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://docker"+path, http.NoBody)
	if err != nil {
		return err
	}
	r, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer r.Body.Close() //nolint:errcheck // it is only read
	if r.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", path, r.Status)
	}
	return json.NewDecoder(r.Body).Decode(reply)
}

func filter(key, value string) string {
	return "filters=" + url.QueryEscape(fmt.Sprintf(`{%q:{%q:true}}`, key, value))
}

// observation is what users see of a service.
type observation struct {
	starts int    // containers that have run
	copies int    // the most that ran at once
	tasks  string // how many have each desired and actual state
	update string
}

// await waits until a service looks like one of the given observations.
func (s *site) await(service string, want ...observation) {
	s.t.Helper()
	ctx := testcluster.Context(s.t, 2*within)
	var last observation
	for ; ; time.Sleep(500 * time.Millisecond) {
		got, err := s.observe(ctx, service)
		if err == nil {
			if last = got; slices.Contains(want, got) {
				return
			}
		}
		if ctx.Err() != nil {
			s.t.Fatalf("%s is %+v (%v), want %+v\n%s", service, last, err, want, s.docker("service ps --no-trunc "+service))
		}
	}
}

func (s *site) observe(ctx context.Context, name string) (o observation, err error) {
	var service dockerswarm.Service
	if err := s.get(ctx, "/services/"+name, &service); err != nil {
		return o, err
	}
	if service.UpdateStatus != nil {
		o.update = string(service.UpdateStatus.State)
	}
	tasks, err := s.tasks(ctx, name)
	if err != nil {
		return o, err
	}
	counts := map[string]int{}
	for _, t := range tasks {
		counts[fmt.Sprintf("%s/%s", t.DesiredState, t.Status.State)]++
	}
	var states []string
	for _, state := range slices.Sorted(maps.Keys(counts)) {
		states = append(states, fmt.Sprint(counts[state], " ", state))
	}
	runs, err := s.runs(ctx, name)
	o.tasks, o.starts, o.copies = strings.Join(states, ", "), len(runs), mostAtOnce(runs)
	return o, err
}

// tasks returns the tasks of a service, the oldest first.
func (s *site) tasks(ctx context.Context, service string) (all []dockerswarm.Task, err error) {
	err = s.get(ctx, "/tasks?"+filter("service", service), &all)
	slices.SortFunc(all, func(a, b dockerswarm.Task) int { return a.CreatedAt.Compare(b.CreatedAt) })
	return all, err
}

// containerRun is when a container ran, by its engine's own record. So no overlap is missed, however short it is.
type containerRun struct {
	Running               bool
	StartedAt, FinishedAt time.Time
}

func (s *site) runs(ctx context.Context, service string) (all []containerRun, err error) {
	for _, e := range s.engines {
		var list []struct{ ID string }
		if err := getJSON(ctx, e.dir, "/containers/json?all=1&"+filter("label", "com.docker.swarm.service.name="+service), &list); err != nil {
			return nil, err
		}
		for _, item := range list {
			var c struct{ State containerRun }
			if err := getJSON(ctx, e.dir, "/containers/"+item.ID+"/json", &c); err != nil {
				return nil, err
			}
			if !c.State.StartedAt.IsZero() {
				all = append(all, c.State)
			}
		}
	}
	return all, nil
}

func mostAtOnce(runs []containerRun) (most int) {
	for i, r := range runs {
		copies := 1
		for j, other := range runs {
			if i != j && !other.StartedAt.After(r.StartedAt) && (other.Running || other.FinishedAt.After(r.StartedAt)) {
				copies++
			}
		}
		most = max(most, copies)
	}
	return most
}

// allRun is a service whose first tasks run.
func allRun(replicas int) observation {
	return observation{starts: replicas, copies: replicas, tasks: fmt.Sprint(replicas, " running/running")}
}
