package engines

import (
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

func always(warning string) [2]string { return [2]string{warning, warning} }

func onChange(text string) [2]string { return [2]string{"", text} }

// droppedSettings has what engines leave out of a container.
func droppedSettings() []settingGroup {
	return []settingGroup{
		{name: "dropped", fixed: true, grpc: true, rows: droppedRows()},
		one("attachment", setting{
			fields: "task.attachment.container_id", refused: always("cannot be the runtime of a service"),
			set: func(x *trial) {
				x.spec.Task.Runtime = &api.TaskSpec_Attachment{Attachment: &api.NetworkAttachmentSpec{ContainerID: x.word()}}
			},
		}).byGRPC(),
		one("device-limit", setting{
			fields: "task.resources.limits.generic: named_resource_spec.kind named_resource_spec.value " +
				"discrete_resource_spec.kind discrete_resource_spec.value",
			refused: always("limits.generic: is not supported"),
			set: func(x *trial) {
				limits := &api.Resources{Generic: []*api.GenericResource{pick(x, discrete("gpu", 1), named("gpu", "first"))}}
				x.spec.Task.Resources = &api.ResourceRequirements{Limits: limits}
			},
		}).byGRPC(),
		one("runtime", setting{
			fields: "task.generic: kind payload.type_url payload.value",
			set: func(x *trial) {
				payload := &types.Any{TypeUrl: x.word(), Value: []byte(x.word())}
				x.spec.Task.Runtime = &api.TaskSpec_Generic{Generic: &api.GenericRuntimeSpec{Kind: x.word(), Payload: payload}}
			},
			check: func(x *trial) { x.fails("Docker Engines run only containers") },
		}).byGRPC(),
		one("login", setting{
			fields: "task.container.pull_options.registry_auth", unseen: "the engines of tests pull no image; new credentials replace no task",
			set: func(x *trial) {
				x.c.PullOptions = &api.ContainerSpec_PullOptions{RegistryAuth: pick(x, "e30=", "eyB9")}
			},
			check: keepsTasks,
		}).byGRPC(),
	}
}

// keepsTasks verifies that the second round has replaced no task. It adds a replica to know that the managers have seen the change.
func keepsTasks(x *trial) {
	if x.settle(); !x.changed {
		return
	}
	x.update(func(s *api.ServiceSpec) { s.GetReplicated().Replicas++ })
	x.settle()
	x.want("tasks", len(x.tasks(anyTask)), 3)
	kept := x.tasks(func(t *api.Task) bool { return task.Live(t) && t.Slot <= 2 })
	x.want("containers", containerIDs(x.boxesOf(kept)), x.earlier)
}

func droppedRows() []setting {
	return []setting{{
		fields: "task.container.hosts", warns: [2]string{"has no effect after its first name", ""},
		set: func(x *trial) {
			x.c.Hosts = pick(x, []string{"127.0.0.5 db sql"}, []string{"127.0.0.5 db", "127.0.0.5 sql"})
		},
		check: each(func(x *trial, b *box) {
			x.want("second name", strings.Contains(b.file("/etc/hosts"), "sql"), x.changed)
		}),
	}, {
		fields: "task.resources: swap_bytes memory_swappiness", since: 29, unseen: "it needs swap space; the engine gets the limits",
		set: func(x *trial) {
			r := &api.ResourceRequirements{Limits: &api.Resources{MemoryBytes: 64 << 20}}
			x.spec.Task.Resources = r
			r.SwapBytes, r.MemorySwappiness = &types.Int64Value{Value: pick[int64](x, 1<<20, 2<<20)}, &types.Int64Value{Value: pick[int64](x, 1, 2)}
		},
		check: each(func(x *trial, b *box) { x.want("memory and swap", b.HostConfig.MemorySwap, pick(x, 65<<20, 66<<20)) }),
	}, {
		fields: "task.resource_references: resource_id resource_type", warns: always("resource_references have no effect"),
		set: func(x *trial) {
			id, _ := x.newData(pick(x, "secret", "config"))
			x.spec.Task.ResourceReferences = []*api.ResourceReference{
				{ResourceID: id, ResourceType: pick(x, api.ResourceType_SECRET, api.ResourceType_CONFIG)},
			}
		},
		check: each(func(x *trial, b *box) {
			x.want("mounted", strings.Contains(b.proc("mountinfo"), x.name+"-"+x.word()), false)
		}),
	}, {
		fields: "endpoint.ports: target_port published_port", warns: always("only the last host port"),
		set: func(x *trial) {
			first := pick[uint32](x, 9011, 9013)
			x.c.Args = []string{"serve"}
			x.spec.Endpoint = &api.EndpointSpec{Ports: []*api.PortConfig{
				{TargetPort: 8080, PublishedPort: first, PublishMode: api.PortConfig_HOST},
				{TargetPort: 8080, PublishedPort: first + 1, PublishMode: api.PortConfig_HOST},
			}}
		},
		check: each(func(x *trial, b *box) {
			x.eventually(func() { x.has(x.request(b.engine, x.spec.Endpoint.Ports[1]), "@") })
			x.has(x.request(b.engine, x.spec.Endpoint.Ports[0]), "lost")
		}),
	}}
}

func discrete(kind string, count int64) *api.GenericResource {
	return &api.GenericResource{Resource: &api.GenericResource_DiscreteResourceSpec{
		DiscreteResourceSpec: &api.DiscreteGenericResource{Kind: kind, Value: count},
	}}
}

func named(kind, name string) *api.GenericResource {
	return &api.GenericResource{Resource: &api.GenericResource_NamedResourceSpec{
		NamedResourceSpec: &api.NamedGenericResource{Kind: kind, Value: name},
	}}
}
