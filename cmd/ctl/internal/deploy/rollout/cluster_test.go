package rollout

import (
	"context"
	"iter"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// cluster lets a test play the managers: it sends what the test puts.
type cluster struct {
	events   map[holdfast.Kind]chan client.Event
	revision uint64
	service  *api.Service
	lose     chan error // each breaks the watch of services
}

func newCluster() *cluster {
	c := &cluster{events: map[holdfast.Kind]chan client.Event{}, lose: make(chan error, 1)}
	for _, k := range []holdfast.Kind{holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_TASK, holdfast.Kind_KIND_NODE} {
		c.events[k] = make(chan client.Event, 100)
	}
	return c
}

// Watch implements watcher.
func (c *cluster) Watch(ctx context.Context, opts client.WatchOptions) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		opts.OnConnect("m")
		var lose chan error
		if opts.Kinds[0] == holdfast.Kind_KIND_SERVICE {
			lose = c.lose
		}
		for {
			select {
			case ev := <-c.events[opts.Kinds[0]]:
				if !yield(ev, nil) {
					return
				}
			case err := <-lose:
				if errkind.Is(err, errkind.NoLeader) {
					opts.OnBreak(err)
					continue
				}
				yield(client.Event{}, err)
				return
			case <-ctx.Done():
				yield(client.Event{}, errkind.New(errkind.Canceled, "canceled"))
				return
			}
		}
	}
}

func (c *cluster) put(o kinds.Object, typ client.EventType, action holdfast.Action) {
	c.revision++
	meta := o.GetMeta()
	meta.Version.Index = c.revision
	if meta.CreatedVersion.Index == 0 {
		meta.CreatedVersion.Index = c.revision
	}
	o.SetMeta(meta)
	ev := client.Event{Type: typ, Action: action, Object: &holdfast.Object{}}
	ev.Object.SetValue(o)
	c.events[holdfast.Kind(ev.Object.ValueField())] <- ev
}

// has sends objects that existed from the start.
func (c *cluster) has(all ...kinds.Object) {
	for _, o := range all {
		if s, ok := o.(*api.Service); ok {
			c.service = s
		}
		c.put(o, client.Present, 0)
	}
	for _, events := range c.events {
		events <- client.Event{Type: client.Synced}
	}
}

func (c *cluster) change(o kinds.Object) { c.put(o, client.Changed, holdfast.Action_ACTION_UPDATE) }

func (c *cluster) remove(o kinds.Object) { c.put(o, client.Changed, holdfast.Action_ACTION_REMOVE) }

func web(replicas uint64) *api.Service {
	return &api.Service{ID: "s", Spec: api.ServiceSpec{
		Annotations: api.Annotations{Name: "web"}, Task: spec("app:1"),
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: replicas}},
	}}
}

func spec(image string) api.TaskSpec {
	return api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: image}}}
}

// task returns a task with the present spec of web.
func newTask(id string, slot uint64, state api.TaskState) *api.Task {
	return &api.Task{
		ID: id, ServiceID: "s", NodeID: "n" + id, Slot: slot, Spec: spec("app:1"),
		DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: state},
	}
}

func with(t *api.Task, desired api.TaskState, err string) *api.Task {
	t.DesiredState, t.Status.Err = desired, err
	return t
}

func old(t *api.Task) *api.Task {
	t.Spec = spec("app:0")
	return t
}

func node(id string, availability api.NodeSpec_Availability) *api.Node {
	return &api.Node{ID: id, Spec: api.NodeSpec{Availability: availability}, Status: api.NodeStatus{State: api.NodeStatus_READY}}
}

const (
	running   = api.TaskState_RUNNING
	preparing = api.TaskState_PREPARING
	failure   = api.TaskState_FAILED
	shutdown  = api.TaskState_SHUTDOWN
	pending   = api.TaskState_PENDING
)
