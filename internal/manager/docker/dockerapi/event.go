package dockerapi

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/moby/moby/api/types/events"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/docker/dockerview"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// report sends the event for a change, if there is one and the filters select it.
func (e *eventStream) report(ctx context.Context, change client.Event) error {
	now, was := change.Object.Value(), change.Previous.Value()
	if change.Action == holdfast.Action_ACTION_REMOVE {
		now = was
	}
	k, at := store.KindOf(now), store.Time(change.At)
	m := events.Message{
		Type: events.Type(k.Noun), Action: events.Action(strings.ToLower(strings.TrimPrefix(change.Action.String(), "ACTION_"))),
		Actor: events.Actor{ID: now.GetID(), Attributes: map[string]string{"name": k.Name(now)}},
		Scope: swarmScope, Time: at.Unix(), TimeNano: at.UnixNano(),
	}
	updated, before := change.Action == holdfast.Action_ACTION_UPDATE, tracked(was)
	for name, value := range tracked(now) {
		if updated && value != before[name] {
			m.Actor.Attributes[name+".old"], m.Actor.Attributes[name+".new"] = before[name], value
		}
	}
	if updated && !dockerview.HasEvent(was, now) {
		return nil
	}
	if o, ok := now.(*api.Task); ok {
		if updated && maps.Equal(before, tracked(now)) {
			return nil
		}
		if err := e.describeTask(ctx, &m, dockerview.Task(o)); err != nil {
			return err
		}
	}
	maps.DeleteFunc(m.Actor.Attributes, func(_, value string) bool { return value == "" })
	if !e.selects(&m, k.Labels(now)) {
		return nil
	}
	return e.send(m)
}

// tracked returns the values of an object whose changes events name.
func tracked(o kinds.Object) map[string]string {
	switch o := o.(type) {
	case *api.Service:
		values := map[string]string{"image": o.Spec.Task.GetContainer().GetImage(), "replicas": fmt.Sprint(o.Spec.GetReplicated().GetReplicas())}
		if o.UpdateStatus != nil {
			values["updatestate"] = strings.ToLower(o.UpdateStatus.State.String())
		}
		return values
	case *api.Node:
		values := map[string]string{
			"availability": display.Word(o.Spec.Availability), "role": display.Word(o.Role), "state": display.Word(o.Status.State),
		}
		if m := o.ManagerStatus; m != nil {
			values["leader"], values["reachability"] = fmt.Sprint(m.Leader), display.Word(m.Reachability)
		}
		return values
	case *api.Task:
		return map[string]string{"state": display.Word(o.Status.State), "desired": display.Word(o.DesiredState)}
	}
	return nil
}

// describeTask completes the event of a task. If the task has a new state, that is the action.
func (e *eventStream) describeTask(ctx context.Context, m *events.Message, t *api.Task) error {
	if _, known := e.hostnames[t.NodeID]; !known && t.NodeID != "" {
		r, err := e.client.Control().GetNode(client.ReadLocal(ctx), &api.GetNodeRequest{NodeID: t.NodeID})
		if err != nil && !errkind.Is(err, errkind.NotFound) {
			return err
		}
		e.hostnames[t.NodeID] = r.GetNode().GetDescription().GetHostname()
	}
	a := m.Actor.Attributes
	if m.Action == events.ActionCreate || a["state.new"] != "" {
		m.Action = events.Action(display.Word(t.Status.State))
	}
	a["name"], a["image"], a["error"] = strings.TrimSuffix(a["name"], "."+t.ID), t.Spec.GetContainer().GetImage(), t.Status.Err
	a["service"], a["service.id"], a["node"], a["node.id"] = t.ServiceAnnotations.Name, t.ServiceID, e.hostnames[t.NodeID], t.NodeID
	if t.Slot != 0 {
		a["slot"] = fmt.Sprint(t.Slot)
	}
	if c := t.Status.GetContainer(); c != nil && task.Ended(t) {
		a["exitCode"] = fmt.Sprint(c.ExitCode)
	}
	return nil
}

// selects reports whether the filters select an event. A filter by service or node also selects the events of its tasks.
func (e *eventStream) selects(m *events.Message, labels map[string]string) bool {
	f, a := e.filters, m.Actor.Attributes
	for _, noun := range []string{"service", "task", "node", "network", "secret", "config", "container", "volume", "plugin", "daemon"} {
		id, name := a[noun+".id"], a[noun]
		if noun == string(m.Type) {
			id, name = m.Actor.ID, a["name"]
		}
		if !f.Matches(noun, func(v string) bool { return strings.HasPrefix(id, v) || strings.HasPrefix(name, v) }) {
			return false
		}
	}
	return f.Allows("type", string(m.Type)) && f.Allows("scope", m.Scope) && f.Allows("event", string(m.Action)) &&
		f.Allows("image", a["image"]) && (f.HasLabels(a) || f.HasLabels(labels))
}
