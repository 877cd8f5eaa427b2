package dispatcher

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/distribution/reference"
	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// engine reads a task as the executor of an engine does, and panics where dockerd crashes. Lists have no nil elements: the wire format
// cannot express them.
func engine(t *api.Task) {
	if c := t.Spec.GetContainer(); c != nil {
		if _, err := reference.ParseNormalizedNamed(c.Image); err != nil {
			panic("it pulls an image without a name")
		}
	}
	for _, n := range t.Networks {
		_ = n.Network.Spec.Annotations.Name + n.Network.DriverState.Name
		if n.Network.IPAM != nil {
			_ = n.Network.IPAM.Driver.Name + "."
		}
	}
	if g := t.Spec.GetGeneric(); g != nil {
		_ = g.Payload.TypeUrl + "."
	}
	for _, r := range t.AssignedGenericResources {
		switch r := r.Resource.(type) {
		case *api.GenericResource_DiscreteResourceSpec:
			_ = r.DiscreteResourceSpec.Kind + "."
		case *api.GenericResource_NamedResourceSpec:
			_ = r.NamedResourceSpec.Kind + "."
		}
	}
}

// engineOf does the same with a node.
func engineOf(n *api.Node) {
	ingress := n.Attachment
	for _, a := range n.Attachments {
		if a.Network != nil && len(a.Addresses) > 0 && a.Network.Spec.Ingress {
			ingress = a
		}
	}
	if ingress != nil && len(ingress.Addresses) > 0 {
		_ = ingress.Network.DriverState.Name + ingress.Network.IPAM.Driver.Name
	}
}

func network(name string) *api.Network {
	return &api.Network{
		ID: name, Spec: api.NetworkSpec{Annotations: api.Annotations{Name: name}, Ingress: name == "ingress"}, DriverState: &api.Driver{Name: "overlay"},
		IPAM: &api.IPAMOptions{Driver: &api.Driver{Name: "default"}, Configs: []*api.IPAMConfig{{Subnet: "10.0.0.0/24"}}},
	}
}

func attachments() []*api.NetworkAttachment {
	return []*api.NetworkAttachment{{Network: network("ingress"), Addresses: []string{"10.0.0.2/24"}}, {Network: network("back"), Addresses: []string{"10.0.1.2/24"}}}
}

// fullTask returns a task that has everything that an engine can read.
func fullTask() *api.Task {
	return &api.Task{
		ID: "t", ServiceID: "s", Slot: 1, NodeID: "n", Annotations: api.Annotations{Name: "web.1"}, ServiceAnnotations: api.Annotations{Name: "web"},
		Status: api.TaskStatus{State: api.TaskState_ASSIGNED}, DesiredState: api.TaskState_RUNNING, LogDriver: &api.Driver{Name: "json-file"},
		Networks: attachments(), Endpoint: &api.Endpoint{
			Spec: &api.EndpointSpec{Ports: []*api.PortConfig{{TargetPort: 80}}}, Ports: []*api.PortConfig{{TargetPort: 80}},
			VirtualIPs: []*api.Endpoint_VirtualIP{{NetworkID: "back", Addr: "10.0.1.3/24"}},
		},
		AssignedGenericResources: []*api.GenericResource{
			{Resource: &api.GenericResource_DiscreteResourceSpec{DiscreteResourceSpec: &api.DiscreteGenericResource{Kind: "gpu", Value: 1}}},
			{Resource: &api.GenericResource_NamedResourceSpec{NamedResourceSpec: &api.NamedGenericResource{Kind: "gpu", Value: "1"}}},
		},
		Spec: api.TaskSpec{
			Resources: &api.ResourceRequirements{Limits: &api.Resources{NanoCPUs: 1}, Reservations: &api.Resources{NanoCPUs: 1}},
			Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{
				Image: "app:1", Init: &types.BoolValue{Value: true}, PullOptions: &api.ContainerSpec_PullOptions{RegistryAuth: "e30="},
				Mounts:  []*api.Mount{{Type: api.Mount_VOLUME, Source: "v", Target: "/v", VolumeOptions: &api.Mount_VolumeOptions{DriverConfig: &api.Driver{Name: "local"}}}},
				Secrets: []*api.SecretReference{{SecretID: "s", Target: &api.SecretReference_File{File: &api.FileTarget{Name: "s"}}}},
				Configs: []*api.ConfigReference{
					{ConfigID: "c", Target: &api.ConfigReference_File{File: &api.FileTarget{Name: "c"}}},
					{ConfigID: "d", Target: &api.ConfigReference_Runtime{Runtime: &api.RuntimeTarget{}}},
				},
				Healthcheck: &api.HealthConfig{Test: []string{"CMD", "true"}, Interval: types.DurationProto(1)}, StopGracePeriod: types.DurationProto(1),
				Ulimits:    []*api.ContainerSpec_Ulimit{{Name: "nofile"}},
				Privileges: &api.Privileges{CredentialSpec: &api.Privileges_CredentialSpec{Source: &api.Privileges_CredentialSpec_Config{Config: "d"}}},
			}},
		},
	}
}

// damage removes some fields of a message, and makes some texts strange. It keeps list elements, which are never nil on the wire.
func damage(r *rand.Rand, v reflect.Value) {
	const rarely = 40
	switch v.Kind() {
	case reflect.String:
		if r.IntN(rarely) == 0 {
			v.SetString([]string{"", "Not A Name", strings.Repeat("a", 64), "a:" + strings.Repeat("b", 200), "sha256:" + strings.Repeat("0", 64)}[r.IntN(5)])
		}
	case reflect.Slice:
		for i := range v.Len() {
			if e := v.Index(i); e.Kind() == reflect.Pointer {
				damage(r, e.Elem())
			}
		}
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return
		}
		if r.IntN(rarely) == 0 {
			v.SetZero()
		} else if v.Kind() == reflect.Interface {
			if inner := v.Elem().Elem().Field(0); inner.Kind() == reflect.Pointer { // the wire has the message if it has the choice
				damage(r, inner.Elem())
			}
		} else {
			damage(r, v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); f.CanSet() {
				damage(r, f)
			}
		}
	}
}

// FuzzOutgoing looks for a task or a node that is sent although it crashes an engine.
func FuzzOutgoing(f *testing.F) {
	for seed := range uint64(3000) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 0))
		task := fullTask()
		if damage(r, reflect.ValueOf(task).Elem()); r.IntN(10) == 0 {
			task.Spec.Runtime = &api.TaskSpec_Attachment{Attachment: &api.NetworkAttachmentSpec{ContainerID: "c"}}
		}
		node := &api.Node{ID: "n", Attachments: attachments(), Attachment: attachments()[r.IntN(2)]}
		damage(r, reflect.ValueOf(node).Elem())
		defer func() {
			if p := recover(); p != nil {
				t.Errorf("an engine crashes: %v\ntask %v\nnode %v", p, task, node)
			}
		}()
		engineOf(outgoingNode(node, &api.Cluster{}))
		if sent, err := outgoing(task, &api.Cluster{}); err == nil {
			engine(sent)
		}
	})
}

// Nothing is refused that an engine can run, and each reason says what is missing.
func TestOutgoing(t *testing.T) {
	driver := &api.Driver{Name: "syslog"}
	for name, c := range map[string]struct {
		change func(*api.Task)
		err    string
	}{
		"complete":                {func(*api.Task) {}, ""},
		"without a log driver":    {func(t *api.Task) { t.LogDriver = nil }, ""},
		"an image's ID":           {func(t *api.Task) { t.Spec.GetContainer().Image = "sha256:" + strings.Repeat("0", 64) }, ""},
		"a digest":                {func(t *api.Task) { t.Spec.GetContainer().Image = "app:1@sha256:" + strings.Repeat("0", 64) }, ""},
		"no name":                 {func(t *api.Task) { t.Annotations.Name, t.ServiceAnnotations.Name = "", "" }, "no name"},
		"no image":                {func(t *api.Task) { t.Spec.GetContainer().Image = "" }, "image"},
		"a long tag":              {func(t *api.Task) { t.Spec.GetContainer().Image = "app:" + strings.Repeat("b", 129) }, "image"},
		"no driver":               {func(t *api.Task) { t.Networks[1].Network.DriverState = nil }, "network back has no driver"},
		"no driver for addresses": {func(t *api.Task) { t.Networks[1].Network.IPAM.Driver = nil }, "network back has no driver"},
		"a cluster volume":        {func(t *api.Task) { t.Volumes = []*api.VolumeAttachment{{ID: "v"}} }, "cluster volumes"},
		"a container from outside that joins a network": {func(t *api.Task) {
			t.Annotations.Name, t.ServiceAnnotations.Name = "", ""
			t.Spec.Runtime = &api.TaskSpec_Attachment{Attachment: &api.NetworkAttachmentSpec{ContainerID: "c"}}
		}, ""},
	} {
		task := fullTask()
		c.change(task)
		sent, err := outgoing(task, &api.Cluster{Spec: api.ClusterSpec{TaskDefaults: api.TaskDefaults{LogDriver: driver}}})
		switch {
		case c.err != "" && (err == nil || !strings.Contains(err.Error(), c.err)), c.err == "" && err != nil:
			t.Errorf("%s: %v, want %q", name, err, c.err)
		case err == nil && task.LogDriver == nil && !sent.LogDriver.Equal(driver):
			t.Errorf("%s: the log driver is %v, want that of the cluster", name, sent.LogDriver)
		}
	}
	whole := &api.Node{Attachments: attachments()}
	if !outgoingNode(whole, &api.Cluster{}).Equal(whole) {
		t.Error("a complete node is changed")
	}
}

// An engine cancels what it is doing for a task that differs from the one it has. So the owner must not depend on the task's state.
func TestFilesAreSentWithAnOwner(t *testing.T) {
	type owner struct{ uid, gid string }
	for stored, want := range map[owner]owner{{"", ""}: {"0", "0"}, {"7", ""}: {"7", "0"}, {"", "8"}: {"0", "8"}, {"7", "8"}: {"7", "8"}} {
		for _, state := range []api.TaskState{api.TaskState_ASSIGNED, api.TaskState_STARTING, api.TaskState_RUNNING} {
			for _, file := range []func(*api.ContainerSpec) *api.FileTarget{
				func(c *api.ContainerSpec) *api.FileTarget { return c.Secrets[0].GetFile() },
				func(c *api.ContainerSpec) *api.FileTarget { return c.Configs[0].GetFile() },
			} {
				withOwners := func(ofFile owner) *api.Task {
					task := fullTask()
					task.Status.State = state
					c := task.Spec.GetContainer()
					for _, f := range []*api.FileTarget{c.Secrets[0].GetFile(), c.Configs[0].GetFile()} {
						f.UID, f.GID = "1", "1"
					}
					file(c).UID, file(c).GID = ofFile.uid, ofFile.gid
					return task
				}

				task := withOwners(stored)
				if sent, err := outgoing(task, &api.Cluster{}); err != nil || !sent.Equal(withOwners(want)) {
					t.Errorf("owner %q, state %v: the engine gets %v, %v", stored, state, sent, err)
				}
				if !task.Equal(withOwners(stored)) {
					t.Errorf("owner %q, state %v: the stored task has changed", stored, state)
				}
			}
		}
	}
}
