package localvolumes

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/engines/containerapi"
	"holdfast/internal/manager/engines/relay"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

const (
	answerTimeout = time.Minute
	// leavePatience is how long the containers of earlier relays and tasks may take to disappear.
	leavePatience = 15 * time.Second
)

// host is the engine of a node.
type host struct {
	node   *api.Node
	name   string
	engine *relay.Relay
}

// engineVolume is a volume as an engine describes it. Its options may have passwords, and must not leave the manager.
type engineVolume struct {
	Name, Driver string
	Options      map[string]string
	UsageData    *struct{ Size int64 }
}

func (v engineVolume) isLocal() bool {
	options := &api.Mount_VolumeOptions{DriverConfig: &api.Driver{Name: v.Driver, Options: v.Options}}
	return task.IsLocalVolume(&api.Mount{Type: api.Mount_VOLUME, Source: v.Name, VolumeOptions: options})
}

// engineContainer is a container in an engine's list.
type engineContainer struct {
	ID     string
	Names  []string
	State  string
	SizeRw int64 // only in the answer to GET /system/df
	Labels map[string]string
	Mounts []struct {
		Name string
		RW   bool
	}
}

func (c engineContainer) name() string {
	return strings.TrimPrefix(cmp.Or(cmp.Or(c.Names...), c.ID), "/")
}
func (c engineContainer) isTask() bool { return c.Labels["com.docker.swarm.task.id"] != "" }
func (c engineContainer) isRelay() bool {
	return c.isTask() && strings.HasPrefix(c.name(), relay.Name+".")
}

func (c engineContainer) runs() bool {
	return slices.Contains([]string{"running", "paused", "restarting"}, c.State)
}

func (c engineContainer) writesTo(volume string) bool {
	for _, m := range c.Mounts {
		if m.Name == volume && m.RW {
			return true
		}
	}
	return false
}

func engineNode(tx store.ReadTx, nodeID string) (*api.Node, error) {
	n := store.Nodes.Get(tx, nodeID)
	switch {
	case n == nil:
		return nil, errcode.NotFound.New().On(store.Nodes.Noun(), nodeID)
	case !kinds.IsWorker(n):
		return nil, errkind.New(errkind.Refused, "is a manager without an engine, so it has no volumes or images").
			On(store.Nodes.Noun(), store.Nodes.Name(n))
	}
	return n, nil
}

// reach connects to the engine of a node, until the context until ends. volumes are those that the operation is about.
func (o *operation) reach(ctx, until context.Context, tx store.ReadTx, nodeID string, volumes ...string) (*host, error) {
	n, err := engineNode(tx, nodeID)
	if err != nil {
		return nil, err
	}
	h := &host{node: n, name: store.Nodes.Name(n)}
	if n.Status.State == api.NodeStatus_DOWN {
		return nil, h.blame(errkind.New(errkind.Refused, "is down").WithHint("check the node: ctl node ls"))
	}

	lender := &api.Task{NodeID: nodeID, Spec: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: o.imageFor(tx, nodeID, volumes)}}}
	engine, release, err := o.Relays.Acquire(ctx, lender, func(text string) { o.notice("%s: %s", h.name, text) })
	if err != nil {
		return nil, h.blame(err)
	}
	context.AfterFunc(until, release)
	h.engine = engine
	return h, nil
}

// reachVolume is reach for an operation on one volume. It also returns the state from before the engine is asked anything.
func (o *operation) reachVolume(ctx context.Context, v holdfast.NodeVolume) (*host, store.ReadTx, error) {
	if err := checkName(v.Name); err != nil {
		return nil, nil, err
	}
	tx, err := o.read(ctx)
	if err != nil {
		return nil, nil, err
	}
	h, err := o.reach(ctx, o.life, tx, v.NodeID, v.Name)
	return h, tx, err
}

func (h *host) blame(err error) error { return errkind.Naming(err, store.Nodes.Noun(), h.name) }

func (h *host) ask(ctx context.Context, method, path string, query url.Values, answer any) error {
	if _, isBounded := ctx.Deadline(); !isBounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, answerTimeout)
		defer cancel()
	}

	// A request to an engine that has fallen silent would use up all its time. The relay ends with the engine's session.
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	defer context.AfterFunc(h.engine.Context(), func() { abort(context.Cause(h.engine.Context())) })()
	return h.blame(containerapi.Ask(ctx, h.engine, method, path, query, answer))
}

// has reports whether the engine has a volume. It fails for one that is not the node's own, such as a share of NFS.
func (h *host) has(ctx context.Context, name string) (bool, error) {
	var v engineVolume
	err := h.ask(ctx, http.MethodGet, "/volumes/"+name, nil, &v)
	switch {
	case errkind.Is(err, errkind.NotFound):
		return false, nil
	case err == nil && !v.isLocal():
		return false, errkind.New(errkind.Refused, "is not a local volume on node %s, but a plugin's, a network share or a tmpfs", h.name).
			On("volume", name)
	}
	return err == nil, err
}

// mustHave fails if the engine lacks a volume. To mount it would create an empty one.
func (h *host) mustHave(ctx context.Context, name string) error {
	if exists, err := h.has(ctx, name); exists || err != nil {
		return err
	}
	return errkind.New(errkind.NotFound, "does not exist on node %s", h.name).On("volume", name).
		WithHint("to see which nodes have it: ctl volume ls --local")
}

func (h *host) containersWith(ctx context.Context, volume string) (all []engineContainer, _ error) {
	filters, err := json.Marshal(map[string][]string{"volume": {volume}})
	if err != nil {
		return nil, err
	}
	err = h.ask(ctx, http.MethodGet, "/containers/json", url.Values{"all": {"true"}, "filters": {string(filters)}}, &all)
	return all, err
}

// awaitQuiet fails if a container runs that matters to a volume. The engine also knows those that are no tasks. own is not counted.
func (h *host) awaitQuiet(ctx context.Context, volume string, own *mounted, onlyWriters bool) error {
	for end := time.Now().Add(leavePatience); ; time.Sleep(retryPause) {
		all, err := h.containersWith(ctx, volume)
		i := slices.IndexFunc(all, func(c engineContainer) bool {
			return c.runs() && c.name() != own.relay.ContainerName() && (!onlyWriters || c.writesTo(volume))
		})
		if err != nil || i < 0 {
			return err
		}
		if !all[i].isRelay() || time.Now().After(end) {
			return h.errUsedBy(volume, all[i], "stop")
		}
	}
}

func (h *host) errUsedBy(volume string, c engineContainer, remedy string) error {
	if c.isRelay() {
		return errkind.New(errkind.Refused, "another command is copying it on node %s", h.name).On("volume", volume).
			WithHint("try again when that has ended")
	}
	return errkind.New(errkind.Refused, "the container %s uses it on node %s", c.name(), h.name).On("volume", volume).
		WithHint("%s that container first", remedy)
}

// remove deletes a volume. An engine refuses that while any container has it, and it keeps those of tasks that have ended.
func (h *host) remove(ctx context.Context, volume string) error {
	for end := time.Now().Add(leavePatience); ; time.Sleep(retryPause) {
		all, err := h.containersWith(ctx, volume)
		if err != nil {
			return err
		}
		if len(all) == 0 {
			return h.ask(ctx, http.MethodDelete, "/volumes/"+volume, url.Values{"force": {"true"}}, nil) // force only accepts its absence
		}

		isInUse := func(c engineContainer) bool { return !c.isRelay() && (!c.isTask() || c.runs()) }
		if i := slices.IndexFunc(all, isInUse); i >= 0 || time.Now().After(end) {
			return h.errUsedBy(volume, all[max(i, 0)], "remove")
		}
		for _, c := range slices.DeleteFunc(all, engineContainer.runs) {
			h.ask(ctx, http.MethodDelete, "/containers/"+url.PathEscape(c.ID), nil, nil) //nolint:errcheck,gosec // the next round shows it
		}
	}
}
