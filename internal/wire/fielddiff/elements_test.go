package fielddiff_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/internal/wire/fielddiff"
)

func gpu(value string) *api.GenericResource {
	return &api.GenericResource{Resource: &api.GenericResource_NamedResourceSpec{
		NamedResourceSpec: &api.NamedGenericResource{Kind: "gpu", Value: value},
	}}
}

// lists returns a service with lists whose elements have names.
func lists(change func(*api.ServiceSpec, *api.ContainerSpec)) *api.Service {
	s := service(func(s *api.Service) {
		s.Spec.Task.Networks = []*api.NetworkAttachmentConfig{
			{Target: "front", Aliases: []string{"web", "www"}}, {Target: "back", Addresses: []string{"10.0.0.1"}},
		}
		s.Spec.Task.Placement = &api.Placement{
			Constraints: []string{"node.role==worker", "node.labels.disk==ssd"},
			Platforms:   []*api.Platform{{Os: "linux", Architecture: "amd64"}, {Os: "linux"}},
		}
		s.Spec.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{Generic: []*api.GenericResource{
			{Resource: &api.GenericResource_DiscreteResourceSpec{
				DiscreteResourceSpec: &api.DiscreteGenericResource{Kind: "ssd", Value: 1},
			}},
			gpu("0"), gpu("1"),
		}}}
		c := container(s)
		c.Mounts = []*api.Mount{{Target: "/data", Source: "a"}, {Target: "/logs", Source: "b"}}
		c.Hosts = []string{"10.0.0.1 db", "10.0.0.2 cache c"}
		c.DNSConfig = &api.ContainerSpec_DNSConfig{
			Nameservers: []string{"1.1.1.1", "8.8.8.8"}, Options: []string{"rotate", "ndots:1"},
		}
		c.CapabilityAdd = []string{"CAP_A", "CAP_B"}
		c.Ulimits = []*api.ContainerSpec_Ulimit{{Name: "nofile", Soft: 1}, {Name: "nproc", Soft: 1}}
		c.Secrets = []*api.SecretReference{
			{SecretID: "s1", SecretName: "key-1", Target: &api.SecretReference_File{File: &api.FileTarget{Name: "key"}}},
			{SecretName: "bare"},
		}
	})
	if change != nil {
		change(&s.Spec, container(s))
	}
	return s
}

// Elements are compared by what identifies them, wherever they are in their list.
func TestNamedElements(t *testing.T) {
	d := fielddiff.New(files(t))
	for name, c := range map[string]struct {
		change func(*api.ServiceSpec, *api.ContainerSpec)
		want   []string // without "spec.", and without "task.container."
	}{
		"a variable is removed, and another one set again": {
			func(_ *api.ServiceSpec, c *api.ContainerSpec) { c.Env = []string{"C=3", "D=4", "A=9"} },
			[]string{`env[A]: "1" -> "9"`, `env[B]: "2" -> `},
		},
		"variables that are empty, have no value, or have =": {
			func(_ *api.ServiceSpec, c *api.ContainerSpec) {
				c.Env = []string{"A", "B=", "C=3=4", "D=4", "E[0]", "F="}
			},
			[]string{`env[A]: "1" -> null`, `env[B]: "2" -> ""`, `env[C]: "3" -> "3=4"`, `env["E[0]"]:  -> null`, `env[F]:  -> ""`},
		},
		"a variable occurs twice": {
			func(_ *api.ServiceSpec, c *api.ContainerSpec) { c.Env = []string{"A=1", "B=2", "C=3", "D=4", "A=1"} },
			[]string{`env[4]:  -> "A=1"`},
		},
		"a variable has no name": {
			func(_ *api.ServiceSpec, c *api.ContainerSpec) { c.Env[1] = "=2" },
			[]string{`env[1]: "B=2" -> "=2"`},
		},
		"ports": {
			func(s *api.ServiceSpec, _ *api.ContainerSpec) {
				s.Endpoint.Ports = []*api.PortConfig{
					{TargetPort: 80, Protocol: api.PortConfig_UDP},
					{Name: "https", TargetPort: 443, PublishedPort: 443},
					{Name: "http", TargetPort: 80},
				}
			},
			[]string{
				`endpoint.ports[443/tcp].publishedPort: 8443 -> 443`, `endpoint.ports[80/udp].protocol:  -> "UDP"`,
				`endpoint.ports[80/udp].targetPort:  -> 80`,
			},
		},
		"a port is published twice": {
			func(s *api.ServiceSpec, _ *api.ContainerSpec) { s.Endpoint.Ports[1].TargetPort = 80 },
			[]string{`endpoint.ports[1].targetPort: 443 -> 80`},
		},
		"a new secret takes the place of an old one": {
			func(_ *api.ServiceSpec, c *api.ContainerSpec) {
				c.Secrets[0], c.Secrets[1] = c.Secrets[1], c.Secrets[0]
				c.Secrets[1].SecretID, c.Secrets[1].SecretName = "s2", "key-2"
			},
			[]string{`secrets[key].secretId: "s1" -> "s2"`, `secrets[key].secretName: "key-1" -> "key-2"`},
		},
		"mounts, hosts and limits": {
			func(_ *api.ServiceSpec, c *api.ContainerSpec) {
				slices.Reverse(c.Mounts)
				c.Mounts[0].Source, c.Hosts, c.Ulimits = "c", []string{"10.0.0.2 cache c", "10.0.0.3 db"}, c.Ulimits[1:]
			},
			[]string{
				`mounts[/logs].source: "b" -> "c"`, `hosts[db]: "10.0.0.1" -> "10.0.0.3"`, `ulimits[nofile].name: "nofile" -> `,
				`ulimits[nofile].soft: "1" -> `,
			},
		},
		"a host has no name": {
			func(_ *api.ServiceSpec, c *api.ContainerSpec) { c.Hosts[0] = "10.0.0.1" },
			[]string{`hosts[0]: "10.0.0.1 db" -> "10.0.0.1"`},
		},
		"a set, and lists whose order matters": {
			func(_ *api.ServiceSpec, c *api.ContainerSpec) {
				c.CapabilityAdd = []string{"CAP_C", "CAP_B"}
				c.DNSConfig.Nameservers, c.DNSConfig.Options = []string{"8.8.8.8", "1.1.1.1"}, []string{"ndots:2", "rotate"}
			},
			[]string{
				`dnsConfig.nameservers[0]: "1.1.1.1" -> "8.8.8.8"`, `dnsConfig.nameservers[1]: "8.8.8.8" -> "1.1.1.1"`,
				`dnsConfig.options[ndots]: "1" -> "2"`, `capabilityAdd[CAP_A]: "CAP_A" -> `, `capabilityAdd[CAP_C]:  -> "CAP_C"`,
			},
		},
		"networks, constraints, platforms and resources": {
			func(s *api.ServiceSpec, _ *api.ContainerSpec) {
				slices.Reverse(s.Task.Networks)
				s.Task.Networks[0].Addresses[0] = "10.0.0.2"
				p := s.Task.Placement
				p.Constraints, p.Platforms = p.Constraints[1:], p.Platforms[:1]
				s.Task.Resources.Reservations.Generic[0].GetDiscreteResourceSpec().Value = 2
				s.Task.Resources.Reservations.Generic = s.Task.Resources.Reservations.Generic[:2]
			},
			[]string{
				`task.resources.reservations.generic[ssd].discreteResourceSpec.value: "1" -> "2"`,
				`task.resources.reservations.generic[gpu/1].namedResourceSpec.kind: "gpu" -> `,
				`task.resources.reservations.generic[gpu/1].namedResourceSpec.value: "1" -> `,
				`task.placement.constraints[node.role==worker]: "node.role==worker" -> `,
				`task.placement.platforms[linux].os: "linux" -> `, `task.networks[back].addresses[0]: "10.0.0.1" -> "10.0.0.2"`,
			},
		},
		"only the order of arguments": {
			func(_ *api.ServiceSpec, c *api.ContainerSpec) { slices.Reverse(c.Args[2:]) },
			[]string{`args[2]: "c" -> "d"`, `args[3]: "d" -> "c"`},
		},
		"only the order of named elements": {
			func(s *api.ServiceSpec, c *api.ContainerSpec) {
				slices.Reverse(s.Endpoint.Ports)
				slices.Reverse(s.Task.Networks[0].Aliases)
				slices.Reverse(c.Env)
			},
			[]string{
				`env.order: ["A","B","C","D"] -> ["D","C","B","A"]`, `task.networks[front].aliases.order: ["web","www"] -> ["www","web"]`,
				`endpoint.ports.order: ["80/tcp","443/tcp"] -> ["443/tcp","80/tcp"]`,
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			before, after := lists(nil), lists(c.change)
			fields, err := d.Diff(before, after, before, after)
			got := format(fields)
			for i := range got {
				got[i] = strings.TrimPrefix(strings.TrimPrefix(got[i], "spec."), "task.container.")
			}
			if err != nil || !reflect.DeepEqual(got, c.want) {
				t.Errorf("%v\n%s\nwant\n%s", err, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
			}
		})
	}
}

// Two different lists always have a field that differs, whatever their elements are.
func TestNothingIsHidden(t *testing.T) {
	d := fielddiff.New(files(t))
	all := [][]string{nil}
	for from := 0; len(all[from]) < 3; from++ {
		for _, element := range []string{"A", "A=", "=1"} {
			all = append(all, append(slices.Clip(all[from]), element))
		}
	}
	for _, a := range all {
		for _, b := range all {
			before := service(func(s *api.Service) { container(s).Env = a })
			after := service(func(s *api.Service) { container(s).Env = b })
			fields, err := d.Diff(before, after, before, after)
			if err != nil || (len(fields) == 0) != slices.Equal(a, b) {
				t.Fatalf("%q and %q: %v, %v", a, b, format(fields), err)
			}
			for _, f := range fields {
				if f.Old == f.New {
					t.Fatalf("%q and %q: %v", a, b, format(fields))
				}
			}
		}
	}
}

// The order is secret if the list is.
func TestSecretOrder(t *testing.T) {
	before, after := lists(nil), lists(func(_ *api.ServiceSpec, c *api.ContainerSpec) { slices.Reverse(c.Env) })
	hidden := lists(func(_ *api.ServiceSpec, c *api.ContainerSpec) { c.Env = nil })
	fields, err := fielddiff.New(files(t)).Diff(before, after, hidden, hidden.Copy())
	if want := []string{"spec.task.container.env.order:  ->  secret"}; err != nil || !reflect.DeepEqual(format(fields), want) {
		t.Errorf("%v, %v", format(fields), err)
	}
}

func TestPath(t *testing.T) {
	d, s := fielddiff.New(files(t)), lists(nil)
	for path, want := range map[string]string{
		"spec.task.container.secrets[0].data":    "spec.task.container.secrets[key].data",
		"spec.task.container.secrets[1].data":    "spec.task.container.secrets[bare].data",
		"spec.task.container.secrets[2].data":    "spec.task.container.secrets[2].data",
		"spec.task.container.secrets[x].data":    "spec.task.container.secrets[x].data",
		"spec.task.container.secrets.data":       "spec.task.container.secrets.data",
		"spec.task.container.args[1]":            "spec.task.container.args[1]",
		"spec.task.container.privileges.x.y":     "spec.task.container.privileges.x.y",
		"spec.task.networks[1].aliases":          "spec.task.networks[back].aliases",
		"spec.annotations.labels.x[0].target[0]": "spec.annotations.labels.x[0].target[0]",
	} {
		if got, err := d.Path(s, path); got != want || err != nil {
			t.Errorf("%s: got %s, %v, want %s", path, got, err, want)
		}
	}
	if _, err := d.Path(notMessage{}, "id"); err == nil {
		t.Error("no error for something that is not a message")
	}
}
