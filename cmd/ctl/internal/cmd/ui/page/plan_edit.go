package page

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/deploy/stopping"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
)

// editPlan returns the plan that replaces an object.
func editPlan(q *request, k *kinds.Kind, now, next kinds.Object) (*plan, error) {
	fields, err := q.server.differ.Diff(now, next, now, next)
	p := &plan{Seen: decimal(now.GetMeta().SpecVersion.Index)}
	o := &holdfast.ObjectDiff{Kind: k.Number, ID: now.GetID(), Name: k.Name(now), Action: holdfast.Action_ACTION_UPDATE}
	for _, f := range fields {
		o.Fields = append(o.Fields, holdfast.FieldDiff{Path: f.Path, Old: f.Old, New: f.New, Secret: f.Secret})
	}
	if len(fields) > 0 {
		p.Diffs = diffsOf([]*holdfast.ObjectDiff{o})
	}
	return p, err
}

func planScale(ctx context.Context, q *request) (*plan, error) {
	if _, err := q.required("replicas"); err != nil {
		return nil, err
	}
	replicas, err := q.number("replicas")
	if err != nil {
		return nil, err
	}
	s, err := resolve[*api.Service](ctx, q, kinds.Service(), "id")
	if err != nil {
		return nil, err
	}
	next, name := s.Copy(), s.Spec.Annotations.Name
	if err := change.Replicas(&next.Spec, replicas); err != nil {
		return nil, err
	}
	p, after, err := planSpec(ctx, q, s, next)
	if err != nil {
		return nil, err
	}
	p.Title, p.args = fmt.Sprintf("Scale %s to %d", name, replicas), []string{"service", "scale", name + "=" + decimal(replicas)}

	if !progress.IsStopped(s) || replicas == 0 {
		p.warnIfStopped(after)
		return p, nil
	}
	p.Note, p.Seen = "The service is stopped. This starts it.", p.Seen+" stopped"
	if stopping.AwaitsStart(after) { // it has that number already
		p.Diffs = []diff{{Noun: "service", Name: name, Verb: "to be started"}}
		p.run = func(ctx context.Context) error {
			_, err := stopping.StartScaled(ctx, q.client, after)
			return err
		}
	}
	return p, nil
}

// planForce plans to restart a service or to run a job. Both are an update that changes nothing but a counter.
func planForce(ctx context.Context, q *request, action string) (*plan, error) {
	s, err := resolve[*api.Service](ctx, q, kinds.Service(), "id")
	if err != nil {
		return nil, err
	}
	next, name := s.Copy(), s.Spec.Annotations.Name
	switch {
	case action == "restart":
		if err := change.Restart(next); err != nil {
			return nil, err
		}
	case servicespec.IsJob(&s.Spec):
		next.Spec.Task.ForceUpdate++
	default:
		return nil, errkind.New(errkind.Refused, "is not a job").On("service", name)
	}
	p, after, err := planSpec(ctx, q, s, next)
	if err != nil {
		return nil, err
	}
	p.warnIfStopped(after)
	p.Title, p.Note = "Restart "+name, "A rolling update replaces all tasks, following the service's update settings."
	if action == "run" {
		p.Title, p.Note = "Run "+name+" now", "A new run of the job starts."
		if servicespec.LastJobRun(s) != nil && servicespec.LastJobRun(s).Outcome == api.JobRun_RUNNING {
			p.Warnings = append(p.Warnings, "The job is running. That run is stopped.")
		}
	}
	p.args = []string{"service", "update", "--force", name}
	return p, nil
}

// planSpec plans to store the spec of an edited service, unless the service has changed since it was read. It also returns the service
// as it would be. That is the result of a dry run, so the preview refuses what the managers would refuse.
func planSpec(ctx context.Context, q *request, now, next *api.Service) (*plan, *api.Service, error) {
	update := &holdfast.Update{Object: &holdfast.Object{Target: &holdfast.Object_Service{Service: next}}, SpecOnly: true}
	planned, err := q.client.Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{
		{Op: &holdfast.Operation_Update{Update: update}}, {Op: &holdfast.Operation_DryRun{DryRun: &holdfast.DryRun{}}},
	}})
	if e, ok := errors.AsType[*errkind.Error](err); ok { // the user has not written the transaction
		e.Field = strings.TrimPrefix(strings.TrimPrefix(e.Field, "operations[0].update.object.service"), ".")
	}
	if err != nil {
		return nil, nil, err
	}
	after := planned.Objects[0].GetService()

	p, err := editPlan(q, kinds.Service(), now, next)
	p.Warnings, p.Back = change.SpecWarnings(ctx, q.client, &now.Spec, after), address("service", "name", now.Spec.Annotations.Name)
	p.run = func(ctx context.Context) error {
		_, err := q.client.Control().UpdateService(ctx, &api.UpdateServiceRequest{
			ServiceID: next.ID, ServiceVersion: &next.Meta.Version, Spec: &next.Spec,
		})
		return err
	}
	return p, after, err
}

func planPause(ctx context.Context, q *request, action string) (*plan, error) {
	s, err := resolve[*api.Service](ctx, q, kinds.Service(), "id")
	if err != nil {
		return nil, err
	}
	next, name := s.Copy(), s.Spec.Annotations.Name
	title, note := "Pause the update of ", "Tasks that were already updated keep running. No further tasks are updated."
	if action == "pause" {
		err = change.Pause(next)
	} else {
		title, note, err = "Resume the update of ", "Tasks that have failed so far no longer count as failures of the update.",
			change.Resume(next)
	}
	if err != nil {
		return nil, err
	}
	p, err := editPlan(q, kinds.Service(), s, next)
	p.Title, p.Note, p.Back, p.args = title+name, note, address("service", "name", name), []string{"service", action, name}
	p.Seen += " " + s.UpdateStatus.State.String()
	p.warnIfStopped(s)
	update := &holdfast.Update{Object: &holdfast.Object{Target: &holdfast.Object_Service{Service: next}}}
	p.run = q.transaction(nil, &holdfast.Operation{Op: &holdfast.Operation_Update{Update: update}})
	return p, err
}

func planAvailability(ctx context.Context, q *request, action string) (*plan, error) {
	n, err := resolve[*api.Node](ctx, q, kinds.Node(), "id")
	if err != nil {
		return nil, err
	}
	next := n.Copy()
	title, note := "Activate ", "New tasks can be scheduled on the node again. Running tasks stay where they are."
	next.Spec.Availability = api.NodeSpec_ACTIVE

	var planned change.DrainPlan
	if action == "drain" {
		if planned, err = change.PlanDrain(ctx, q.client, []*api.Node{n}, &api.Drain{}); err != nil {
			return nil, err
		}
		title, note = "Drain ", "Each task that can run elsewhere moves there. A task that finds no room keeps running on this node."
		next.Spec.Availability = api.NodeSpec_DRAIN
		change.SetDrain(&next.Spec, planned.Drain)
	}

	shown := next.Copy()
	if n.Spec.Drain == nil && !planned.Drain.GetStopBoundTasks() { // the settings of a plain drain are empty
		shown.Spec.Drain = nil
	}
	p, err := editPlan(q, kinds.Node(), n, shown)
	p.Title, p.Note, p.Back = title+nodeName(n), note, address("node", "id", n.ID)
	p.Warnings, p.Questions = planned.Warnings, []command.Question{planned.Question}
	p.args = []string{"node", action, n.ID} // hostnames need not be unique
	p.run = func(ctx context.Context) error {
		_, err := q.client.Control().UpdateNode(ctx, &api.UpdateNodeRequest{NodeID: n.ID, NodeVersion: &n.Meta.Version, Spec: &next.Spec})
		return err
	}
	return p, err
}

// transaction returns the function that runs an operation.
func (q *request) transaction(conditions []*holdfast.Precondition, o *holdfast.Operation) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := q.client.Objects().Txn(ctx, &holdfast.TxnRequest{Preconditions: conditions, Operations: []*holdfast.Operation{o}})
		return err
	}
}
