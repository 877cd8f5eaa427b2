package relay

import (
	"cmp"
	"path"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/internal/manager/engines/relay/tunnel"
	"holdfast/internal/model/id"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

const (
	// SocketLabel is the node label that gives the path of the engine's socket.
	SocketLabel   = "holdfast.engine-socket"
	defaultSocket = "/var/run/docker.sock"

	// Name is the beginning of the name of a relay's container.
	Name = "holdfast-relay"
)

func socketOf(n *api.Node) string {
	return cmp.Or(n.Spec.Annotations.Labels[SocketLabel], defaultSocket)
}

// architectureOf returns Go's name for a node's architecture. It fails if there is no relay for the node's platform.
func architectureOf(n *api.Node) (string, error) {
	p := n.GetDescription().GetPlatform()
	name := map[string]string{"x86_64": "amd64", "amd64": "amd64", "aarch64": "arm64", "arm64": "arm64"}[p.GetArchitecture()]
	if name == "" || p.GetOs() != "linux" {
		return "", errkind.New(errkind.Refused, "its platform is %s/%s, and the relay runs only on linux/amd64 and linux/arm64",
			p.GetOs(), p.GetArchitecture()).WithHint(hintSSH)
	}
	return name, nil
}

// image is an image that a relay can borrow. A container needs one, but the relay executes nothing in it.
type image struct {
	reference   string
	pullOptions *api.ContainerSpec_PullOptions
}

// asksRegistry reports whether an engine contacts the registry before it uses the image. It does so unless it has an ID or a digest.
func (i image) asksRegistry() bool { return !strings.Contains(i.reference, "sha256:") }

// borrowedImage returns the image of the target, or of a running task on its node if only that needs no registry.
func borrowedImage(tx store.ReadTx, target *api.Task) (image, error) {
	of := func(t *api.Task) image {
		return image{t.Spec.GetContainer().GetImage(), t.Spec.GetContainer().GetPullOptions()}
	}
	if !of(target).asksRegistry() {
		return of(target), nil
	}
	others, err := store.Tasks.Find(tx, store.ByNodeID(target.NodeID))
	if err != nil {
		return image{}, err
	}
	for t := range others {
		if task.Running(t) && !of(t).asksRegistry() {
			return of(t), nil
		}
	}
	return of(target), nil
}

// launch is everything that a relay needs in order to start.
type launch struct {
	node     *api.Node
	taskID   string
	image    image
	volumes  []*api.Mount // see Pool.Mount
	program  []byte
	root     []byte   // the certificate of the cluster's CA
	managers []string // the IP:PORT addresses of this manager
	ticket   tunnel.Secret
}

// assignment returns the relay's task and files. The container has the engine's socket, so each setting that could run a program of the
// image is overridden: the entrypoint, the health check, and the init process, which may load the image's libraries.
func (l launch) assignment() dispatcher.Unstored {
	taskID := l.taskID
	// /dev is a fresh tmpfs, so links in the image cannot redirect the files. The image's volumes cannot cover a name that is random.
	dir := "/dev/relay-" + taskID
	file := func(name string) *api.FileTarget {
		return &api.FileTarget{Name: path.Join(dir, name), UID: "0", GID: "0", Mode: 0o500}
	}
	container := &api.ContainerSpec{
		Image: l.image.reference, PullOptions: l.image.pullOptions,
		Command: []string{path.Join(dir, tunnel.ProgramFile)}, Args: append([]string{dir, string(ca.Manager)}, l.managers...),
		User: "0:0", Dir: "/", Env: []string{"GODEBUG="},
		Healthcheck: &api.HealthConfig{Test: []string{"NONE"}}, Init: &types.BoolValue{Value: false},
		ReadOnly: true, CapabilityDrop: []string{"ALL"}, // root owns the socket, so the relay needs no capability
		Privileges:      &api.Privileges{SelinuxContext: &api.Privileges_SELinuxContext{Disable: true}}, // SELinux would deny the socket
		Mounts:          []*api.Mount{{Type: api.Mount_BIND, Source: socketOf(l.node), Target: path.Join(dir, tunnel.SocketFile)}},
		StopGracePeriod: types.DurationProto(time.Second),
	}
	if len(l.volumes) > 0 {
		giveVolumes(container, dir, l.volumes)
	}
	ticket := &api.Secret{ID: id.New(), Spec: api.SecretSpec{Data: l.ticket[:]}}
	container.Secrets = []*api.SecretReference{{
		SecretID: ticket.ID, SecretName: tunnel.TicketFile, Target: &api.SecretReference_File{File: file(tunnel.TicketFile)},
	}}
	var configs []*api.Config
	for name, data := range map[string][]byte{tunnel.ProgramFile: l.program, tunnel.RootFile: l.root} {
		c := &api.Config{ID: id.New(), Spec: api.ConfigSpec{Data: data}}
		configs = append(configs, c)
		container.Configs = append(container.Configs, &api.ConfigReference{
			ConfigID: c.ID, ConfigName: name, Target: &api.ConfigReference_File{File: file(name)},
		})
	}
	t := &api.Task{
		ID: taskID, NodeID: l.node.ID, DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_ASSIGNED},
		Annotations: api.Annotations{Name: Name + "." + taskID}, ServiceAnnotations: api.Annotations{Name: Name},
		Spec:      api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: container}},
		LogDriver: &api.Driver{Name: "none"}, // the node's default driver may need a server that is down
		Networks:  []*api.NetworkAttachment{{Network: hostNetwork()}},
	}
	return dispatcher.Unstored{Task: t, Secrets: []*api.Secret{ticket}, Configs: configs}
}

// hostNetwork returns the node's own network, in which the relay reaches the manager in the same way as the engine does. Engines find
// predefined networks by name.
func hostNetwork() *api.Network {
	return &api.Network{
		ID: id.New(), DriverState: &api.Driver{Name: "host"},
		Spec: api.NetworkSpec{Annotations: api.Annotations{Name: "host", Labels: map[string]string{"com.docker.swarm.predefined": "true"}}},
	}
}
