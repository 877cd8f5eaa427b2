package service

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/docker"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/servicespec"
)

func newLs(env *command.Env) *cobra.Command {
	return listing.Ls{Kind: kinds.Service(), Print: Print, Computed: computeColumns}.New(env)
}

// Print prints a list of services. A table also shows the number of running tasks and, if some are missing, why.
func Print(ctx context.Context, env *command.Env, c *client.Client, services []kinds.Object) error {
	p, view := env.Printer(), command.ViewOf(kinds.Service())
	if !env.HumanOutput() && env.Template() == "" {
		return cli.PrintList(p, view, services)
	}

	confirmed, err := countsAreConfirmed(ctx, c)
	if err != nil {
		return err
	}
	if !confirmed {
		env.Notef("the cluster was handed back to Docker, so the engines no longer report their tasks here; see: ctl cluster status")
	}
	if p.Fits() && confirmed && env.Template() == "" {
		return printForPeople(ctx, p, c, services)
	}

	statuses, err := rollout.StatusesOf(ctx, c, services)
	if err != nil {
		return err
	}
	if env.Template() != "" {
		return docker.Services(statuses).PrintObjects(p, env.Template(), services)
	}

	const place = 3 // after ID, NAME and MODE
	counts, note := statusColumns(services, statuses, confirmed)
	view.Columns = slices.Insert(view.Columns, place, counts)
	if slices.ContainsFunc(services, func(o kinds.Object) bool { return note.Value(o) != "" }) {
		view.Columns = append(view.Columns, note)
	}
	return cli.PrintList(p, view, services)
}

func printForPeople(ctx context.Context, p cli.Printer, c *client.Client, objects []kinds.Object) error {
	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return err
	}

	services := make([]*api.Service, len(objects))
	for i, o := range objects {
		services[i], _ = o.(*api.Service)
	}
	all, err := glance.OfServices(ctx, c, services, nodes)
	if err != nil {
		return err
	}
	return glance.PrintServices(p, all)
}

// computeColumns implements listing.Ls.Computed.
func computeColumns(ctx context.Context, c *client.Client, services []kinds.Object) ([]cli.Column[kinds.Object], error) {
	confirmed, err := countsAreConfirmed(ctx, c)
	var statuses map[string]*rollout.Status
	if err == nil {
		statuses, err = rollout.StatusesOf(ctx, c, services)
	}

	// A row shows a service as it was in its event, even if it has been scaled or removed since.
	for _, o := range services {
		s, _ := o.(*api.Service)
		if status := statuses[s.ID]; status != nil && s.Spec.GetReplicated() != nil {
			status.DesiredTasks = s.Spec.GetReplicated().Replicas
		}
	}

	counts, note := statusColumns(services, statuses, confirmed)
	return []cli.Column[kinds.Object]{counts, note}, err
}

// statusColumns returns the columns REPLICAS and NOTE.
func statusColumns(services []kinds.Object, statuses map[string]*rollout.Status, confirmed bool) (counts, note cli.Column[kinds.Object]) {
	notes := map[string]string{}
	for id, status := range statuses {
		if confirmed {
			notes[id] = status.Note
		}
	}
	addUpdates(notes, services)
	addRuns(notes, services)

	counts.Title, counts.Value = "REPLICAS", func(o kinds.Object) string { return replicas(o, statuses[o.GetID()], confirmed) }
	note.Title, note.Value = "NOTE", func(o kinds.Object) string { return notes[o.GetID()] }
	return counts, note
}

// countsAreConfirmed reports whether the engines still report to this cluster. They stop when a hand-back is committed.
func countsAreConfirmed(ctx context.Context, c *client.Client) (bool, error) {
	clusters, err := command.FindAs[*api.Cluster](ctx, c, kinds.Cluster(), holdfast.Selector{})
	return !slices.ContainsFunc(clusters, func(c *api.Cluster) bool { return c.GetHandBack().GetIndex() != 0 }), err
}

// replicas returns the running and desired tasks of a service, such as "2/3".
func replicas(o kinds.Object, status *docker.Status, confirmed bool) string {
	if !confirmed {
		return fmt.Sprintf("?/%d", status.GetDesiredTasks())
	}
	text := fmt.Sprintf("%d/%d", status.GetRunningTasks(), status.GetDesiredTasks())
	if job := o.(*api.Service).Spec.GetReplicatedJob(); job != nil { //nolint:errcheck // it is a list of services
		text += fmt.Sprintf(" (%d/%d completed)", status.GetCompletedTasks(), job.TotalCompletions)
	}
	return text
}

// addRuns adds a note to jobs that have a schedule, or have failed: how the last run has ended, and when the next one is due.
func addRuns(notes map[string]string, services []kinds.Object) {
	for _, o := range services {
		s := o.(*api.Service) //nolint:errcheck // it is a list of services
		if notes[s.ID] != "" || s.Spec.Schedule == nil && servicespec.LastJobRun(s).GetOutcome() != api.JobRun_FAILED {
			continue
		}
		if lines := progress.Runs(s); len(lines) > 0 {
			notes[s.ID] = strings.Join(lines, "; ")
		}
	}
}

// addUpdates adds a note to services whose update has stopped. Their old tasks may all be running, so nothing else in the row shows it.
func addUpdates(notes map[string]string, services []kinds.Object) {
	texts := map[servicestate.State]string{
		servicestate.Canary: "canary: waiting for ctl service promote", servicestate.Paused: "update paused: waiting for ctl service resume",
		servicestate.UpdateFailed: "update failed", servicestate.RollbackFailed: "rollback failed", servicestate.Stopped: "stopped",
	}
	for _, o := range services {
		s, _ := o.(*api.Service)
		prependNote(notes, s.ID, texts[servicestate.OfRollout(s)])
	}
}

func prependNote(notes map[string]string, id, text string) {
	switch {
	case text == "":
	case notes[id] == "":
		notes[id] = text
	default:
		notes[id] = text + "; " + notes[id]
	}
}
