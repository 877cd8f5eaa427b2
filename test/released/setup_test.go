package released

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"
	"github.com/rogpeppe/go-internal/testscript"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/test/testcluster"
)

// setUpCommands returns the commands with which scripts prepare a cluster. In cmd/ctl, they write to the store directly. Here they use the
// API, as a controller of one's own would.
func (r *run) setUpCommands() map[string]func(*testscript.TestScript, bool, []string) {
	all := map[string]func(*testscript.TestScript, bool, []string){"registry": r.useRegistry, "machine": r.machine, "dockerd": dockerd}
	for name, do := range map[string]func(args []string){
		"newest":   func([]string) {}, // a new cluster has the newest format
		"homes":    func([]string) {}, // only the managers write them
		"updating": r.updating, "assigned": r.assigned, "joined": r.joined, "lost": r.lost, "attached": r.attached,
		"engine": r.startEngine, "released": r.released, "outcome": r.outcome, "detaching": r.detaching,
	} {
		all[name] = func(_ *testscript.TestScript, _ bool, args []string) { do(args) }
	}
	return all
}

// cannotBeSetUp reports whether a command of a script needs a state that this test does not give a real manager. The command must still
// have the same result in both runs.
func cannotBeSetUp(script, command string) bool {
	commands := map[string][]string{
		// These expect a store without a cluster format.
		"labels":    {"service update --sticky"},
		"spellings": {"service create -d --name job", "service update -d --time-zone"},
		// The second one expects an engine that cannot be promoted in such a store.
		"docker":  {"secret create -d vault", "node update --role manager"},
		"restore": {"diff --from 2020"},   // it expects that the cluster had no objects before the script
		"moved":   {"node update --addr"}, // it needs a manager engine
		"left":    {"node rm $NAMESAKE"},  // all addresses on loopback count as one machine, so that node is gone already
	}
	return slices.ContainsFunc(commands[script], func(prefix string) bool { return strings.HasPrefix(command, prefix) })
}

func (r *run) useRegistry(ts *testscript.TestScript, neg bool, args []string) {
	r.registry.Command(ts, neg, args)
	r.names.add(ts.Getenv("REGISTRY"), "$REGISTRY")
}

// updating implements "updating SERVICE", which gives the service an update that is under way.
func (r *run) updating(args []string) {
	r.change(holdfast.Kind_KIND_SERVICE, args[0], func(o *holdfast.Object) {
		o.GetService().UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_UPDATING, StartedAt: types.TimestampNow()}
	})
}

// joined implements "joined HOSTNAME [ADDRESS]", which adds a ready node. It ignores the address of a manager engine, which a real manager
// would dial.
func (r *run) joined(args []string) {
	r.create(&holdfast.Object{Target: &holdfast.Object_Node{Node: &api.Node{
		Description: &api.NodeDescription{Hostname: args[0]}, Status: api.NodeStatus{State: api.NodeStatus_READY},
	}}})
}

// machine implements "machine VARIABLE HOSTNAME ADDRESS STATE", which adds a node, and puts its ID into a variable. The node is a worker's,
// with an address on loopback, because a real manager may dial it.
func (r *run) machine(ts *testscript.TestScript, _ bool, args []string) {
	_, host, _ := strings.Cut(args[2], ".")
	created := r.create(&holdfast.Object{Target: &holdfast.Object_Node{Node: &api.Node{
		Description: &api.NodeDescription{Hostname: args[1]},
		Status:      api.NodeStatus{Addr: "127." + host, State: api.NodeStatus_State(api.NodeStatus_State_value[args[3]])},
	}}})
	ts.Setenv(args[0], created.GetNode().ID)
}

// dockerd implements "dockerd SOCKET HOSTNAME STATE NODE-ID", which serves the description of an engine, and points DOCKER_HOST at it.
func dockerd(ts *testscript.TestScript, _ bool, args []string) {
	listener, err := net.Listen("unix", ts.MkAbs(args[0]))
	ts.Check(err)
	describe := func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `{"Name":%q,"Swarm":{"LocalNodeState":%q,"NodeID":%q,"ControlAvailable":true}}`, args[1], args[2], args[3])
	}

	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(describe)}}
	server.Start()
	ts.Defer(server.Close)
	ts.Setenv("DOCKER_HOST", "unix://"+ts.MkAbs(args[0]))
}

// assigned implements "assigned SERVICE HOSTNAME", which adds a ready node with a task of the service.
func (r *run) assigned(args []string) {
	r.joined(args[1:])
	service := r.find(holdfast.Kind_KIND_SERVICE, args[0]).GetService()
	r.create(&holdfast.Object{Target: &holdfast.Object_Task{Task: &api.Task{
		ServiceID: service.ID, Slot: 1, Spec: service.Spec.Task, DesiredState: api.TaskState_RUNNING,
		NodeID: r.find(holdfast.Kind_KIND_NODE, args[1]).GetNode().ID,
	}}})
}

// lost implements "lost HOSTNAME", which marks the node as down.
func (r *run) lost(args []string) {
	r.change(holdfast.Kind_KIND_NODE, args[0], func(o *holdfast.Object) { o.GetNode().Status.State = api.NodeStatus_DOWN })
}

// attached implements "attached VOLUME [HOSTNAME]", which records a cluster volume as attached to that node, or to none.
func (r *run) attached(args []string) {
	var statuses []*api.VolumePublishStatus
	for _, hostname := range args[1:] {
		node := r.find(holdfast.Kind_KIND_NODE, hostname).GetNode()
		statuses = append(statuses, &api.VolumePublishStatus{NodeID: node.ID, State: api.VolumePublishStatus_PUBLISHED})
	}
	r.change(holdfast.Kind_KIND_VOLUME, args[0], func(o *holdfast.Object) { o.GetVolume().PublishStatus = statuses })
}

// detaching implements "detaching VOLUME", which lets the attachments of a cluster volume wait for its driver.
func (r *run) detaching(args []string) {
	r.change(holdfast.Kind_KIND_VOLUME, args[0], func(o *holdfast.Object) {
		for _, status := range o.GetVolume().PublishStatus {
			status.State = api.VolumePublishStatus_PENDING_UNPUBLISH
		}
	})
}

// released implements "released RELEASE", which waits for a release such as shop.1.
func (r *run) released(args []string) { r.find(holdfast.Kind_KIND_RELEASE, args[0]) }

// find waits for the object with a name.
func (r *run) find(kind holdfast.Kind, name string) (found *holdfast.Object) {
	testcluster.Wait(r.t, name, func(ctx context.Context) error {
		all, err := client.Collect(r.manager.Client().List(ctx, kind, holdfast.Selector{}))
		for _, o := range all {
			if _, fields := r.schema.decode(r.t, o); nameOf(fields) == name {
				found = o
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("no object of %v has this name", kind))
	})
	return found
}

func (r *run) create(o *holdfast.Object) *holdfast.Object {
	return r.write(&holdfast.Operation{Op: &holdfast.Operation_Create{Create: o}})
}

func (r *run) change(kind holdfast.Kind, name string, edit func(*holdfast.Object)) {
	o := r.find(kind, name)
	edit(o)
	r.write(&holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: o}}})
}

func (r *run) write(op *holdfast.Operation) *holdfast.Object {
	ctx := testcluster.Context(r.t, testcluster.Timeout)
	reply, err := r.manager.Client().Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{op}})
	check(r.t, err)
	return reply.Objects[0]
}
