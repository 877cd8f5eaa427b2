// Package glance collects what people want to know about services at a glance: their states, the reasons for those, and their settings
// with units and names. The lists and descriptions of ctl and the web UI all use it, so that they agree.
//
//	all, err := glance.OfServices(ctx, c, services, nodes)
//	for _, s := range all {
//		fmt.Println(s.Name(), s.State, s.Headline())
//	}
package glance

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// A list reads the tasks of so many services, to say what "service why" says. Further ones get the manager's note.
const (
	maxExplained      = 20
	maxExplainedTasks = 4000
)

// Service says how a service is doing.
type Service struct {
	Service *api.Service
	progress.Replicas
	State servicestate.State

	// Why has the lines of "ctl service why". If the tasks were not read, it has at most the manager's note.
	Why []string
	// SteadyWhy is Why without what changes between two crashes.
	SteadyWhy []string
	// Suspect is the failed task whose log can explain the state, or nil. It is set only if the tasks were read.
	Suspect *api.Task
	// Count counts the tasks with the present spec. It is set only if the tasks were read.
	Count progress.Count

	obstacle string // the first reason why a task does not run
	outdated int    // the number of tasks that run an earlier spec
}

// OfService reads the tasks of a service, and returns them too. nodes has all nodes, by ID.
func OfService(ctx context.Context, c *client.Client, s *api.Service, nodes map[string]*api.Node) (*Service, []*api.Task, error) {
	tasks, err := rollout.TasksOf(ctx, c, holdfast.Selector{ServiceIDs: []string{s.ID}})
	if err != nil {
		return nil, nil, err
	}

	now := time.Now()
	o := &Service{
		Service: s, Replicas: progress.ReplicasOf(s, slices.Values(tasks), nodes), State: servicestate.Steady(s, tasks, nodes, now),
		Count: progress.Of(s, tasks, nodes),
	}
	if obstacles := progress.Obstacles(s, tasks, nodes); len(obstacles) > 0 {
		o.obstacle = obstacles[0]
	}
	if loop := servicestate.CrashLoop(tasks, now); loop != "" && (o.State == servicestate.Crashing || o.obstacle == "") {
		o.obstacle = loop
	}
	for _, t := range tasks {
		if task.Wanted(t) && task.Up(t, nodes[t.NodeID]) && !task.UpToDate(s, t) {
			o.outdated++
		}
	}

	if suspects := diagnosis.Suspects(s, tasks, nodes, now); len(suspects) > 0 && task.Ended(suspects[0]) {
		o.Suspect = suspects[0]
	}

	if o.Why, err = rollout.Why(ctx, c, s, tasks, nodes); err != nil {
		return nil, nil, err
	}
	o.SteadyWhy = steadyWhy(o.Why, s, tasks, nodes, now)
	return o, tasks, nil
}

// OfServices is OfService for a list, in the same order. It reads the tasks of only those services that need the most attention.
func OfServices(ctx context.Context, c *client.Client, services []*api.Service, nodes map[string]*api.Node) ([]*Service, error) {
	statuses, err := rollout.StatusesOf(ctx, c, services)
	if err != nil {
		return nil, err
	}

	all := make([]*Service, len(services))
	for i, s := range services {
		all[i] = ofStatus(s, statuses[s.ID])
	}

	explained, tasks := 0, uint64(0)
	for _, o := range MostUrgentFirst(all) {
		if explained == maxExplained || tasks+o.Desired > maxExplainedTasks {
			continue
		}
		explained, tasks = explained+1, tasks+o.Desired

		exact, _, err := OfService(ctx, c, o.Service, nodes)
		if err != nil {
			return nil, err
		}
		exact.obstacle = cmp.Or(exact.obstacle, o.obstacle)
		*o = *exact
	}
	return all, nil
}

// ofStatus estimates the state of a service from the numbers of its tasks. It errs on the bad side.
func ofStatus(s *api.Service, status *rollout.Status) *Service {
	o := &Service{Service: s, obstacle: status.Note}
	o.Replicas = progress.Replicas{Running: status.RunningTasks, Desired: status.DesiredTasks, Completed: status.CompletedTasks}
	o.State = servicestate.OfCounts(s, o.Replicas)
	if status.Note == "" {
		return o
	}

	o.Why = []string{status.Note}
	o.SteadyWhy = o.Why
	if o.Running >= o.Desired && !o.IsProblem() { // such a service has a note only while a task runs between two crashes
		o.State = servicestate.Crashing
	}
	return o
}

// MostUrgentFirst returns the services that are not at rest.
func MostUrgentFirst(all []*Service) []*Service {
	urgent := slices.DeleteFunc(slices.Clone(all), func(o *Service) bool { return o.State.Level() < servicestate.InProgress })
	slices.SortStableFunc(urgent, func(a, b *Service) int {
		return cmp.Or(cmp.Compare(b.State.Level(), a.State.Level()), display.CompareNames(a.Name(), b.Name()))
	})
	return urgent
}

// Name returns the name of the service.
func (o *Service) Name() string { return o.Service.Spec.Annotations.Name }

// IsProblem reports whether somebody should look at the service.
func (o *Service) IsProblem() bool { return o.State.Level() >= servicestate.Warning }

// Ready returns how many of the desired tasks are running, such as "2/3". A job has no such number.
func (o *Service) Ready() string {
	if servicespec.IsJob(&o.Service.Spec) {
		return "job"
	}
	return fmt.Sprintf("%d/%d", o.Running, o.Desired)
}

// Stage returns the state, with how far the service is, or when it runs next.
func (o *Service) Stage(now time.Time) string {
	s := o.Service
	isRollingOut := o.State == servicestate.Canary || o.State == servicestate.Updating || o.State == servicestate.RollingBack
	next, err := types.TimestampFromProto(s.NextRun)

	switch {
	case isRollingOut && o.Count.Wanted > 0:
		return fmt.Sprintf("%s %d of %d", o.State, o.Count.Good, o.Count.Wanted)
	case o.State == servicestate.Scheduled && s.Spec.Schedule.GetSuspended():
		return "suspended"
	case o.State == servicestate.Scheduled && err == nil:
		return "next in " + display.Age(&types.Timestamp{Seconds: now.Unix()}, next)
	case o.State == servicestate.NoTasks && servicespec.JobWaits(s) && len(s.JobRuns) == 0:
		return "never run"
	}
	return string(o.State)
}

// Headline returns what a list says about a service that needs attention, with the command that leads on. For others, it returns "".
func (o *Service) Headline() string {
	s, name := o.Service, display.ShellWord(o.Name())
	reason := o.obstacle

	switch o.State {
	case servicestate.Canary:
		return fmt.Sprintf("%s To continue: ctl service promote %s; to abort: ctl service rollback %[2]s", o.previousVersion(), name)
	case servicestate.Paused:
		return fmt.Sprintf("%s To continue: ctl service resume %s", o.previousVersion(), name)
	case servicestate.RunFailed:
		reason = progress.Runs(s)[0]
	case servicestate.UpdateFailed, servicestate.RollbackFailed:
		reason = display.WithPeriod(cmp.Or(reason, s.UpdateStatus.Message)) + " " + o.previousVersion()
	case servicestate.Running:
		if progress.WasRolledBack(s) { // after --detach, the row would look as if the update had worked
			return "The last update has failed, and was rolled back. See: ctl service history " + name
		}
	default:
	}

	reason = display.Sentence(strings.TrimSpace(reason))
	switch {
	case o.State.Level() < servicestate.InProgress:
		return ""
	case !o.IsProblem(), display.FinalCommand(reason) != "":
		return reason
	}
	return strings.TrimSpace(reason + " See: ctl service why " + name)
}

// previousVersion says how many tasks do not have the image that the list shows, or returns "".
func (o *Service) previousVersion() string {
	switch o.outdated {
	case 0:
		return ""
	case 1:
		return "1 task still runs the previous version."
	}
	return fmt.Sprintf("%d tasks still run the previous version.", o.outdated)
}
