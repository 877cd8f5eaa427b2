package page

import (
	"context"
	"fmt"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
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
	p, err := editPlan(q, kinds.Service(), s, next)
	p.Title, p.Back = fmt.Sprintf("Scale %s to %d", name, replicas), address("service", "name", name)
	p.args = []string{"service", "scale", name + "=" + decimal(replicas)}
	p.run = q.updateSpec(next)
	return p, err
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
	p, err := editPlan(q, kinds.Service(), s, next)
	p.Title, p.Note = "Restart "+name, "A rolling update replaces all tasks, following the service's update settings."
	if action == "run" {
		p.Title, p.Note = "Run "+name+" now", "A new run of the job starts."
		if servicespec.LastJobRun(s) != nil && servicespec.LastJobRun(s).Outcome == api.JobRun_RUNNING {
			// The user must have read this warning, also if the schedule started the run after the plan was shown.
			p.Note, p.Seen = "The job is running. That run is stopped, and a new run starts.", p.Seen+" running"
		}
	}
	p.Back, p.args, p.run = address("service", "name", name), []string{"service", "update", "--force", name}, q.updateSpec(next)
	return p, err
}

// updateSpec returns the function that stores the spec of an edited service, unless the service has changed since it was read.
func (q *request) updateSpec(s *api.Service) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := q.client.Control().UpdateService(ctx, &api.UpdateServiceRequest{
			ServiceID: s.ID, ServiceVersion: &s.Meta.Version, Spec: &s.Spec,
		})
		return err
	}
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
	p.run = func(ctx context.Context) error {
		update := &holdfast.Update{Object: &holdfast.Object{Target: &holdfast.Object_Service{Service: next}}}
		return q.transact(ctx, nil, &holdfast.Operation{Op: &holdfast.Operation_Update{Update: update}})
	}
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
	if action == "drain" {
		title, note = "Drain ", "The node's tasks move to other nodes. A task that cannot be placed elsewhere keeps running on this node."
		next.Spec.Availability = api.NodeSpec_DRAIN
	}
	p, err := editPlan(q, kinds.Node(), n, next)
	if action == "drain" && err == nil {
		p.AboutData, err = volumecheck.BoundTo(ctx, q.client, n)
	}
	if action == "drain" && next.Spec.Drain == nil {
		next.Spec.Drain = &api.Drain{}
	}
	p.Title, p.Note, p.Back = title+nodeName(n), note, address("node", "id", n.ID)
	p.args = []string{"node", action, n.ID} // hostnames need not be unique
	if len(p.AboutData) > 0 {
		next.Spec.Drain.StopBoundTasks, p.args = true, append(p.args, "--yes="+volumecheck.AskStop)
		p.Note += " The tasks that cannot leave their data are stopped until the node is active again."
	}
	p.run = func(ctx context.Context) error {
		_, err := q.client.Control().UpdateNode(ctx, &api.UpdateNodeRequest{NodeID: n.ID, NodeVersion: &n.Meta.Version, Spec: &next.Spec})
		return err
	}
	return p, err
}

func (q *request) transact(ctx context.Context, conditions []*holdfast.Precondition, o *holdfast.Operation) error {
	_, err := q.client.Objects().Txn(ctx, &holdfast.TxnRequest{Preconditions: conditions, Operations: []*holdfast.Operation{o}})
	return err
}
