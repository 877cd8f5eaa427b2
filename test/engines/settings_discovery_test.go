package engines

import (
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/test/testcluster"
)

// join attaches the service to an overlay network that it keeps in both rounds.
func (x *trial) join(a api.NetworkAttachmentConfig, flags ...string) {
	if !x.changed {
		x.ctl(append([]string{"network", "create", x.name}, flags...)...)
	}
	a.Target = x.name
	x.spec.Task.Networks = append(x.spec.Task.Networks, &a)
}

// inOldForm moves the networks beside the task's spec, where the oldest clients have them.
func (x *trial) inOldForm() { x.spec.Networks, x.spec.Task.Networks = x.spec.Task.Networks, nil }

// resolves waits until a name has so many addresses in each container.
func (x *trial) resolves(name string, addresses int) {
	x.t.Helper()
	for _, b := range x.settled() {
		x.eventually(func() { x.want("addresses of "+name, len(b.lookup(name)), addresses) })
	}
}

// withAlias gives the service an alias, and a client on another node that stays in the network through both rounds.
func (x *trial) withAlias() {
	x.join(api.NetworkAttachmentConfig{Aliases: []string{x.word()}})
	x.spec.Task.Placement = &api.Placement{Constraints: []string{"node.hostname==worker2"}}
	if x.changed {
		return
	}
	other := newTrial(x.t, x.bed, settingGroup{name: x.name + "-client"})
	other.begin(false)
	other.spec.GetReplicated().Replicas, other.spec.Task.Networks = 1, []*api.NetworkAttachmentConfig{{Target: x.name}}
	other.spec.Task.Placement = &api.Placement{Constraints: []string{"node.hostname==worker3"}}
	x.must(other.send())
	x.client = other.settled()[0]
}

// clientFinds waits until the client can resolve an alias, or until it cannot.
func (x *trial) clientFinds(alias string, want bool) {
	x.t.Helper()
	x.settle()
	x.eventually(func() { x.want(alias+" resolves", len(x.client.lookup(alias)) > 0, want) })
}

func aliasSettings() []settingGroup {
	mended := [2]int{29, 5}
	return []settingGroup{
		one("alias", setting{
			fields: "task.networks.aliases", warns: onChange("the new alias two will not resolve|the removed alias one will keep resolving"),
			set: func(x *trial) { x.withAlias(); x.spec.Update.Parallelism = 1 }, mended: mended,
			check: func(x *trial) {
				if x.hasMended(mended) {
					x.clientFinds(x.word(), true)
					x.clientFinds(pick(x, "two", "one"), false)
					return
				}
				if x.clientFinds("one", true); !x.changed {
					return
				}
				x.clientFinds("two", false)
				for _, replicas := range []uint64{0, 2} { // the remedy
					x.update(func(s *api.ServiceSpec) { s.GetReplicated().Replicas = replicas })
					x.clientFinds(x.name, replicas > 0)
				}
				x.clientFinds("two", true)
				x.clientFinds("one", true)
			},
		}).inCI(),
		one("alias-of-one-task", setting{
			fields: "task.networks.aliases",
			set:    func(x *trial) { x.withAlias(); x.spec.GetReplicated().Replicas = 1 },
			check:  func(x *trial) { x.clientFinds(x.word(), true); x.clientFinds(pick(x, "two", "one"), false) },
		}),
	}
}

func discoverySettings() []settingGroup {
	const interfaceName = "com.docker.network.endpoint.ifname"
	hasOption := each(func(x *trial, b *box) {
		x.want("option", b.NetworkSettings.Networks[x.name].DriverOpts[interfaceName], x.word())
		if x.version >= 28 { // the overlay driver of older engines has no options
			x.has(b.proc("net/dev"), x.word()+":")
		}
	})
	address := func(x *trial, subnet string) {
		x.join(api.NetworkAttachmentConfig{Addresses: []string{subnet + pick(x, ".101", ".102")}}, "--subnet", subnet+".0/24")
	}
	// Only one task can have the address, and the other one says so.
	hasAddress := func(x *trial) {
		x.fails("is in use")
		x.eventually(func() { x.want("running tasks", len(x.upToDate(task.Running)), 1) })
		x.has(x.boxesOf(x.upToDate(task.Running))[0].inNetwork("ip", "-brief", "address"), pick(x, ".101/24", ".102/24"))
	}
	return []settingGroup{
		one("endpoint-mode", setting{
			fields: "endpoint.mode; task.networks.aliases",
			set: func(x *trial) {
				x.join(api.NetworkAttachmentConfig{Aliases: []string{x.word()}})
				x.spec.Endpoint = &api.EndpointSpec{Mode: pick(x, api.EndpointSpec_VIP, api.EndpointSpec_DNSRR)}
			},
			check: func(x *trial) { x.resolves(x.name, pick(x, 1, 2)); x.resolves(x.word(), pick(x, 1, 2)) },
		}),
		one("attachment-options", setting{
			fields: "task.networks.driver_attachment_opts", check: hasOption,
			set: func(x *trial) {
				x.join(api.NetworkAttachmentConfig{DriverAttachmentOpts: map[string]string{interfaceName: x.word()}})
			},
		}),
		one("old-form", setting{
			fields: "networks: target aliases driver_attachment_opts",
			set: func(x *trial) {
				x.join(api.NetworkAttachmentConfig{Aliases: []string{x.word()}, DriverAttachmentOpts: map[string]string{interfaceName: x.word()}})
				x.spec.Endpoint = &api.EndpointSpec{Mode: api.EndpointSpec_DNSRR}
				x.inOldForm()
			},
			check: func(x *trial) { x.resolves(x.word(), 2); x.resolves(pick(x, "two", "one"), 0); hasOption(x) },
		}).byGRPC().inCI(),
		one("address", setting{fields: "task.networks.addresses", set: func(x *trial) { address(x, "10.71.0") }, check: hasAddress}).byGRPC(),
		one("old-address", setting{
			fields: "networks.addresses", set: func(x *trial) { address(x, "10.72.0"); x.inOldForm() }, check: hasAddress,
		}).byGRPC(),
	}
}

// request asks a published port of an engine, from the manager's machine.
func (x *trial) request(e *engine, p *api.PortConfig) string {
	target := fmt.Sprintf("%s/%s:%d", strings.ToLower(p.Protocol.String()), e.machine.IP, p.PublishedPort)
	return x.run("nsenter", "--net=/run/netns/"+x.managers.machines[0].Namespace(), testcluster.Binaries(x.t)+"/app", "request", target)
}

func portSettings() []settingGroup {
	publish := func(x *trial, p api.PortConfig) {
		x.c.Args, x.spec.Endpoint = []string{"serve"}, &api.EndpointSpec{Ports: []*api.PortConfig{&p}}
	}
	answers := each(func(x *trial, b *box) {
		x.eventually(func() { x.has(x.request(b.engine, x.spec.Endpoint.Ports[0]), "@") })
	})
	withoutIPVS := "without IPVS, the ingress network carries no traffic; the containers join it"
	if hasIPVS() {
		withoutIPVS = ""
	}
	return []settingGroup{
		one("host-port", setting{
			fields: "endpoint.ports: name protocol target_port published_port",
			set: func(x *trial) {
				publish(x, api.PortConfig{
					Name: x.word(), Protocol: pick(x, api.PortConfig_TCP, api.PortConfig_UDP), PublishMode: api.PortConfig_HOST,
					TargetPort: pick[uint32](x, 8081, 8080), PublishedPort: pick[uint32](x, 9001, 9002),
				})
			},
			check: func(x *trial) { answers(x); x.want("name", x.service().Endpoint.Ports[0].Name, x.word()) },
		}),
		one("publish-mode", setting{
			fields: "endpoint.ports.publish_mode", unseen: withoutIPVS,
			set: func(x *trial) {
				publish(x, api.PortConfig{TargetPort: 8080, PublishedPort: 9003, PublishMode: pick(x, api.PortConfig_HOST, api.PortConfig_INGRESS)})
			},
			check: func(x *trial) {
				for _, b := range x.settled() {
					x.want("in the ingress network", b.NetworkSettings.Networks["ingress"].IPAddress != "", x.changed)
				}
				if !x.changed || hasIPVS() {
					answers(x)
				}
			},
		}),
		one("own-ingress", setting{
			fields: "network.ingress", unseen: withoutIPVS,
			set: func(x *trial) {
				if publish(x, api.PortConfig{TargetPort: 8080, PublishedPort: 9004}); !x.changed {
					x.ctl("network", "rm", "ingress")
					x.eventually(x.hasNoIngress)
					x.record("NetworkSpec", &x.network(x.ctl("network", "create", "-q", "--ingress", "--subnet", "10.73.0.0/24", "door")).Spec)
				}
			},
			check: each(func(x *trial, b *box) {
				x.has(b.inNetwork("ip", "-brief", "address"), "10.73.0.")
				x.has(fmt.Sprint(x.respecify("door", func(s *api.NetworkSpec) { s.Ingress = false })), "cannot be changed")
			}),
		}).alone(),
	}
}

func (x *trial) hasNoIngress() {
	for _, e := range x.site.engines {
		x.want("overlay networks", x.docker(e, "network", "ls", "--quiet", "--filter", "driver=overlay"), "")
	}
}
