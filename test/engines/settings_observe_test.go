package engines

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	dockercontainer "github.com/moby/moby/api/types/container"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
)

func (x *trial) service() *api.Service {
	x.t.Helper()
	r, err := x.managers.client.Control().GetService(x.t.Context(), &api.GetServiceRequest{ServiceID: x.id})
	x.must(err)
	return r.Service
}

// tasks returns the tasks of the service for which a function is true.
func (x *trial) tasks(counts func(*api.Task) bool) []*api.Task {
	x.t.Helper()
	all, err := client.Collect(x.managers.client.Tasks(x.t.Context(), &api.ListTasksRequest_Filters{ServiceIDs: []string{x.id}}))
	x.must(err)
	return slices.DeleteFunc(all, func(t *api.Task) bool { return !counts(t) })
}

// upToDate returns the tasks that have the service's present spec, and for which a function is true.
func (x *trial) upToDate(counts func(*api.Task) bool) []*api.Task {
	s := x.service()
	return x.tasks(func(t *api.Task) bool { return task.UpToDate(s, t) && counts(t) })
}

func anyTask(*api.Task) bool { return true }

// settle waits until the wanted tasks run with the present spec, and no others.
func (x *trial) settle() {
	x.t.Helper()
	x.eventually(func() {
		s, want := x.service(), len(x.site.engines)
		if replicated := s.Spec.GetReplicated(); replicated != nil {
			want = int(replicated.Replicas)
		}
		x.want("running tasks", len(x.upToDate(func(t *api.Task) bool { return task.Live(t) && task.Running(t) })), want)
		x.want("tasks on nodes", len(x.tasks(task.OnNode)), want)
		x.want("updating", progress.IsUnfinished(s.UpdateStatus), false)
	})
}

// fails waits until a task with the present spec tells Docker's clients why it does not run.
func (x *trial) fails(why string) {
	x.t.Helper()
	x.eventually(func() {
		var reasons []string
		for _, t := range x.upToDate(anyTask) {
			var shown struct{ Status struct{ Err string } }
			if x.site.get(x.t.Context(), "/tasks/"+t.ID, &shown) == nil { // it may just have left the history
				reasons = append(reasons, shown.Status.Err)
			}
		}
		x.has(strings.Join(reasons, "\n"), why)
	})
}

// box is a container of the service. Its processes are visible in the host's /proc, which saves starting a program in it.
type box struct {
	ID    string
	State struct {
		containerRun
		Pid, ExitCode int
		Health        dockercontainer.Health
	}
	Config          dockercontainer.Config
	HostConfig      dockercontainer.HostConfig
	NetworkSettings struct {
		Networks map[string]struct {
			IPAddress, GlobalIPv6Address string
			DriverOpts                   map[string]string
		}
	}

	x      *trial
	engine *engine
	slot   uint64
}

// boxesOf returns the containers of tasks, in the order in which they have started. It leaves out those that have not.
func (x *trial) boxesOf(tasks []*api.Task) (all []*box) {
	for _, t := range tasks {
		for _, e := range x.site.engines {
			b, id := &box{x: x, engine: e, slot: t.Slot}, t.Status.GetContainer().GetContainerID()
			if id != "" && getJSON(x.t.Context(), e.dir, "/containers/"+id+"/json", b) == nil && !b.State.StartedAt.IsZero() {
				all = append(all, b)
			}
		}
	}
	slices.SortFunc(all, func(a, b *box) int { return a.State.StartedAt.Compare(b.State.StartedAt) })
	return all
}

func (x *trial) running() []*box { return x.boxesOf(x.tasks(task.Running)) }

// settled waits for the service, and returns its containers.
func (x *trial) settled() []*box {
	x.t.Helper()
	x.settle()
	all := x.running()
	if want := len(x.tasks(task.Running)); len(all) != want {
		x.t.Fatalf("found %d containers for %d tasks", len(all), want)
	}
	return all
}

// each returns a check that looks at every container, once the service has settled.
func each(look func(*trial, *box)) func(*trial) {
	return func(x *trial) {
		for _, b := range x.settled() {
			look(x, b)
		}
	}
}

func containerIDs(boxes []*box) (ids []string) {
	for _, b := range boxes {
		ids = append(ids, b.ID)
	}
	return slices.Sorted(slices.Values(ids))
}

// placement waits for the service, and returns the number of its containers on each engine.
func (x *trial) placement() []int {
	counts := make([]int, len(x.site.engines))
	for _, b := range x.settled() {
		counts[slices.Index(x.site.engines, b.engine)]++
	}
	return counts
}

func (b *box) path(name string) string { return fmt.Sprintf("/proc/%d/%s", b.State.Pid, name) }

// proc returns a file of the container's first process, with single spaces between its words. A missing file is empty.
func (b *box) proc(name string) string {
	data, err := os.ReadFile(b.path(name))
	if !os.IsNotExist(err) {
		b.x.must(err)
	}
	return strings.TrimSpace(regexp.MustCompile("[ \t\x00]+").ReplaceAllString(string(data), " "))
}

func (b *box) file(name string) string { return b.proc("root" + name) }

func (b *box) link(name string) string {
	target, err := os.Readlink(b.path(name))
	b.x.must(err)
	return target
}

// status returns a line of /proc/PID/status.
func (b *box) status(key string) string {
	_, rest, _ := strings.Cut(b.proc("status"), "\n"+key+": ")
	value, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(value)
}

// mount returns what /proc/PID/mountinfo says after the path of a mount, or "" if nothing is mounted there.
func (b *box) mount(path string) string {
	for line := range strings.Lines(b.proc("mountinfo")) {
		if words := strings.Fields(line); words[4] == path {
			return strings.Join(words[5:], " ")
		}
	}
	return ""
}

func (b *box) isReadOnly(path string) bool { return strings.HasPrefix(b.mount(path), "ro") }

// cgroup returns the first word of a limit, which has different names in the two versions of cgroups.
func (b *box) cgroup(v1, v2 string) string {
	value, _, _ := strings.Cut(b.file("/sys/fs/cgroup/"+v1)+b.file("/sys/fs/cgroup/"+v2), " ")
	return value
}

// inNetwork runs a program of the host in the container's network namespace.
func (b *box) inNetwork(command ...string) string {
	return b.x.run("nsenter", append([]string{"--net=" + b.path("ns/net")}, command...)...)
}

func (b *box) lookup(name string) []string {
	return strings.Fields(b.x.docker(b.engine, "exec", b.ID, "/app", "lookup", name))
}

// pauses returns the times between the end of a container and the start of the next one in the first slot.
func pauses(boxes []*box) (all []time.Duration) {
	boxes = slices.DeleteFunc(slices.Clone(boxes), func(b *box) bool { return b.slot != 1 })
	for i := 1; i < len(boxes); i++ {
		all = append(all, boxes[i].State.StartedAt.Sub(boxes[i-1].State.FinishedAt))
	}
	return all
}

func runsOf(boxes []*box) (all []containerRun) {
	for _, b := range boxes {
		all = append(all, b.State.containerRun)
	}
	return all
}
