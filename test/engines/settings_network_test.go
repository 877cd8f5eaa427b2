package engines

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
)

func (x *trial) network(name string) *api.Network {
	x.t.Helper()
	for n, err := range x.managers.client.Networks(x.t.Context(), nil) {
		if x.must(err); n.ID == name || n.Spec.Annotations.Name == name {
			return n
		}
	}
	x.t.Fatalf("there is no network %s", name)
	return nil
}

// respecify changes a network in place, as a deployment does.
func (x *trial) respecify(name string, edit func(*api.NetworkSpec)) error {
	n, o := x.network(name), &holdfast.Object{}
	edit(&n.Spec)
	x.record("NetworkSpec", &n.Spec)
	o.SetValue(n)
	update := &holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: o}}}
	_, err := x.managers.client.Objects().Txn(x.t.Context(), &holdfast.TxnRequest{Operations: []*holdfast.Operation{update}})
	return err
}

// networkName is the name of the network of a round.
func (x *trial) networkName() string { return x.name + "-" + x.word() }

// moveTo creates the network of a round, and attaches the service to it. That is how users change a network, because the managers must
// refuse to give its settings to the network of the first round.
func (x *trial) moveTo(flags string) {
	x.t.Helper()
	x.ctl(append([]string{"network", "create", x.networkName()}, strings.Fields(flags)...)...)
	spec := x.network(x.networkName()).Spec
	x.record("NetworkSpec", &spec)
	x.spec.Task.Networks = []*api.NetworkAttachmentConfig{{Target: x.networkName()}}
	if x.changed {
		err := x.respecify(x.name+"-one", func(s *api.NetworkSpec) { spec.Annotations = s.Annotations; *s = spec })
		x.has(fmt.Sprint(err), "cannot be changed")
	}
}

func (b *box) address() string { return b.NetworkSettings.Networks[b.x.networkName()].IPAddress }

func (b *box) networkSays(format string) string {
	return b.x.docker(b.engine, "network", "inspect", "--format", format, b.x.networkName())
}

func networkSettings() []settingGroup {
	return append(allocatedSettings(),
		one("network-flags", setting{
			fields: "network: internal attachable driver_config.options annotations.name annotations.labels; task.networks.target",
			set: func(x *trial) {
				x.moveTo("--label word=" + x.word() + " --opt com.docker.network.driver.mtu=" + pick(x, "1400 --internal", "1300 --attachable"))
			},
			check: each(func(x *trial, b *box) {
				x.want("a way out", strings.Contains(b.inNetwork("ip", "route"), "default"), x.changed)
				x.has(b.inNetwork("ip", "link"), pick(x, "mtu 1350", "mtu 1250")) // VXLAN takes 50 bytes
				x.want("label", b.networkSays("{{.Labels.word}}"), x.word())
				_, err := b.engine.docker("run", "--rm", "--network", x.networkName(), "app:1", "true")
				x.has(fmt.Sprint(err), pick(x, "not manually attachable", "<nil>"))
			}),
		}),
		one("config-from", setting{
			fields: "network: network driver_config.name",
			set: func(x *trial) {
				for _, e := range x.site.engines {
					x.docker(e, "network", "create", "--config-only", "--subnet", pick(x, "10.74.0.0/24", "10.75.0.0/24"), "config-"+x.word())
				}
				x.moveTo("--driver bridge --config-from config-" + x.word())
			},
			check: each(func(x *trial, b *box) {
				x.has(b.address(), pick(x, "10.74.0.", "10.75.0."))
				x.want("driver", b.networkSays("{{.Driver}}"), "bridge")
			}),
		}),
		one("local-subnet", setting{
			fields: "network: driver_config.name ipam.configs.subnet", warns: always("the subnets and IPAM settings have no effect"),
			set:   func(x *trial) { x.moveTo("--driver bridge --subnet " + pick(x, "10.76.1.0/24", "10.76.2.0/24")) },
			check: each(func(x *trial, b *box) { x.has(b.address(), "172.") }), // from the engine's own pool
		}).inCI(),
		one("ipv6", setting{
			fields: "network: ipv6_enabled ipam.driver.name ipam.driver.options", warns: onChange("IPv6|IPAM options have no effect"),
			set: func(x *trial) {
				x.moveTo(pick(x, "--ipam-driver default", "--ipv6 --subnet 10.80.0.0/24 --subnet fd00:80::/64 --ipam-opt a=b"))
				x.spec.Task.Placement = &api.Placement{MaxReplicas: 1}
			},
			check: func(x *trial) {
				for _, b := range x.settled() { // both engines give out the same address
					x.want("address", b.NetworkSettings.Networks[x.networkName()].GlobalIPv6Address, pick(x, "", "fd00:80::3"))
				}
				x.has(x.tryCtl("network", "create", "--ipam-driver", "other", "never").Err, "cannot use the IPAM driver")
			},
		}).inCI(),
	)
}

func allocatedSettings() []settingGroup {
	return []settingGroup{
		one("subnet", setting{
			fields: "network.ipam.configs: family subnet range gateway",
			set: func(x *trial) {
				x.moveTo(pick(x, "--subnet 10.70.0.0/16 --ip-range 10.70.5.0/24 --gateway 10.70.0.5",
					"--subnet 10.78.0.0/16 --ip-range 10.78.6.0/24 --gateway 10.78.0.6"))
			},
			check: each(func(x *trial, b *box) {
				x.has(b.inNetwork("ip", "-brief", "address"), b.address()+"/16")
				x.has(b.address(), pick(x, "10.70.5.", "10.78.6."))
				x.has(b.networkSays("{{json .IPAM.Config}}"), pick(x, `"10.70.0.5"`, `"10.78.0.6"`))
			}),
		}),
		one("reserved", setting{
			fields: "network: ipam.configs.reserved annotations.labels annotations.indices.key annotations.indices.val",
			unseen: "indices only select objects in SwarmKit's watch API; clients read them back",
			set: func(x *trial) {
				// Addresses are given out in turn, so the tasks get those after the reserved ones: from .21, and then from .61.
				x.join(api.NetworkAttachmentConfig{}, "--subnet", "10.79.0.0/24")
				x.must(x.respecify(x.name, func(s *api.NetworkSpec) {
					s.Annotations.Labels, s.Annotations.Indices = map[string]string{"word": x.word()}, []*api.IndexEntry{{Key: "word", Val: x.word()}}
					s.IPAM.Configs[0].Reserved = map[string]string{}
					for i := pick(x, 2, 26); i <= pick(x, 20, 60); i++ {
						s.IPAM.Configs[0].Reserved[fmt.Sprint("host", i)] = fmt.Sprint("10.79.0.", i)
					}
				}))
				x.c.Args = []string{x.word()}
			},
			check: each(func(x *trial, b *box) {
				n := x.network(x.name)
				address := b.NetworkSettings.Networks[x.name].IPAddress
				x.want(address+" is among the first free ones", slices.Contains([]byte(pick(x, "2", "6")), address[len("10.79.0.")]), true)
				x.want("label and index", n.Spec.Annotations.Labels["word"]+n.Spec.Annotations.Indices[0].Val, x.word()+x.word())
			}),
		}),
	}
}
