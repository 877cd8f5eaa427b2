package follow_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/manager/leader"
	"holdfast/internal/wire/descriptors"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// record runs the task until the returned function is called, as a leader does for one term.
func (c *cluster) record() (stop func()) {
	ctx, cancel := context.WithCancel(c.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		leader.Run(ctx, c.swarm.Cluster, slog.New(slog.DiscardHandler), &stackapi.Recorder{Store: c.swarm.Cluster.MemoryStore, Clock: time.Now})
	}()
	return func() { cancel(); <-done }
}

func (c *cluster) stacks() *stackapi.Server {
	files := must(descriptors.New())
	return stackapi.New(stackapi.Config{Store: c.swarm.Cluster, Reader: reader{c.swarm.Cluster.MemoryStore}, Files: files, Key: []byte("key")})
}

// history returns the releases of the stack shop.
func (c *cluster) history() string {
	c.Helper()
	resp, err := c.stacks().History(c.Context(), &holdfast.StackHistoryRequest{Name: "shop"})
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, r := range resp.Releases {
		all = append(all, strings.Join([]string{r.Status, r.Actor, counts(r)}, " "))
	}
	return strings.Join(all, ", ")
}

func counts(r *holdfast.Release) string {
	return "+" + string('0'+rune(r.Created)) + "~" + string('0'+rune(r.Updated)) + "-" + string('0'+rune(r.Removed))
}

func inShop(name string) api.Annotations {
	return api.Annotations{Name: name, Labels: map[string]string{store.StackLabel: "shop"}}
}

// deploy does what docker stack deploy does: it makes one object after another.
func (c *cluster) deploy(image, config string) {
	ctx := c.Context()
	name := "shop_" + config
	configs := must(store.Configs.FindAll(c.swarm.Root(), store.ByName(name)))
	if len(configs) == 0 {
		configs = append(configs, must(c.docker.CreateConfig(ctx, &api.CreateConfigRequest{Spec: &api.ConfigSpec{Annotations: inShop(name), Data: []byte(config)}})).Config)
	}
	networks := must(store.Networks.FindAll(c.swarm.Root(), store.ByName("shop_default")))
	if len(networks) == 0 {
		networks = append(networks, must(c.docker.CreateNetwork(ctx, &api.CreateNetworkRequest{Spec: &api.NetworkSpec{Annotations: inShop("shop_default")}})).Network)
	}
	s := spec("shop_web", image)
	s.Annotations = inShop("shop_web")
	s.Task.Networks = []*api.NetworkAttachmentConfig{{Target: networks[0].ID}}
	s.Task.GetContainer().Configs = []*api.ConfigReference{{
		ConfigID: configs[0].ID, ConfigName: name, Target: &api.ConfigReference_File{File: &api.FileTarget{Name: "/app.conf", UID: "0", GID: "0", Mode: 0o444}},
	}}
	if old := must(store.Services.FindAll(c.swarm.Root(), store.ByName("shop_web"))); len(old) > 0 {
		must(c.docker.UpdateService(ctx, &api.UpdateServiceRequest{ServiceID: old[0].ID, ServiceVersion: &old[0].Meta.Version, Spec: s}))
		return
	}
	time.Sleep(3 * time.Second) // pulling the digest takes docker a while
	must(c.docker.CreateService(ctx, &api.CreateServiceRequest{Spec: s}))
}

// A stack that was quiet for a while has a release, once. It can be rolled back like our own, also if its config was removed.
func TestReleases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		stop := c.record()
		check := func(when, want string) {
			t.Helper()
			synctest.Wait()
			if got := c.history(); got != want {
				t.Errorf("%s:\n got %s\nwant %s", when, got, want)
			}
		}
		c.deploy("one", "a")
		time.Sleep(4 * time.Second)
		check("while it changes", "")
		time.Sleep(2 * time.Second)
		check("the first release", "deployed swarm +3~0-0")
		c.deploy("two", "b")
		time.Sleep(6 * time.Second)
		check("the second release", "superseded swarm +3~0-0, deployed swarm +1~1-1")

		web := must(store.Services.FindAll(c.swarm.Root(), store.ByName("shop_web")))[0]
		restarted := web.Spec.Copy()
		restarted.Task.ForceUpdate++
		must(c.docker.UpdateService(t.Context(), &api.UpdateServiceRequest{ServiceID: web.ID, ServiceVersion: &web.Meta.Version, Spec: restarted}))
		stop()
		stop = c.record()
		time.Sleep(time.Minute)
		check("a restart of the tasks, and another leader", "superseded swarm +3~0-0, deployed swarm +1~1-1")

		old := must(store.Configs.FindAll(c.swarm.Root(), store.ByName("shop_a")))[0]
		must(c.docker.RemoveConfig(t.Context(), &api.RemoveConfigRequest{ConfigID: old.ID}))
		time.Sleep(time.Minute)
		check("a config that only the first release had is removed", "superseded swarm +3~0-0, deployed swarm +1~1-1")
		jane := state.WithRequest(t.Context(), state.Request{Caller: "jane"})
		done, err := c.stacks().Rollback(jane, &holdfast.RollbackRequest{Name: "shop", Number: 1})
		if err != nil {
			t.Fatal(err)
		}
		web = must(store.Services.FindAll(c.swarm.Root(), store.ByName("shop_web")))[0]
		config := web.Spec.Task.GetContainer().Configs[0]
		if back := store.Configs.Get(c.swarm.Root(), config.ConfigID); web.Spec.Task.GetContainer().Image != "one" || back == nil || string(back.Spec.Data) != "a" || back.ID == old.ID {
			t.Errorf("after the rollback, the service has %v with config %v", web.Spec.Task.GetContainer(), back)
		}
		if !slices.ContainsFunc(done.Changes, func(ch *holdfast.StackChange) bool { return ch.ID == config.ConfigID }) {
			t.Errorf("the changes are %v", done.Changes)
		}
		time.Sleep(time.Minute)
		check("after the rollback", "superseded swarm +3~0-0, superseded swarm +1~1-1, deployed jane +1~1-0")

		for _, o := range must(store.Services.FindAll(c.swarm.Root(), store.All())) {
			must(c.docker.RemoveService(t.Context(), &api.RemoveServiceRequest{ServiceID: o.ID}))
		}
		for _, o := range must(store.Configs.FindAll(c.swarm.Root(), store.All())) {
			must(c.docker.RemoveConfig(t.Context(), &api.RemoveConfigRequest{ConfigID: o.ID}))
		}
		for _, o := range must(store.Networks.FindAll(c.swarm.Root(), store.All())) {
			must(c.docker.RemoveNetwork(t.Context(), &api.RemoveNetworkRequest{NetworkID: o.ID}))
		}
		time.Sleep(time.Minute)
		check("after docker stack rm", "superseded swarm +3~0-0, superseded swarm +1~1-1, uninstalled jane +1~1-0")
		stop()
	})
}

// A rollback removes a service before another one that needs its port is created, and a network once no task uses it anymore.
func TestRollbackOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		ctx := t.Context()
		create := func(name string, networks ...*api.NetworkAttachmentConfig) *api.Service {
			s := spec(name, "one")
			s.Annotations, s.Task.Networks = inShop(name), networks
			s.Endpoint = &api.EndpointSpec{Ports: []*api.PortConfig{{TargetPort: 80, PublishedPort: 80}}}
			return must(c.docker.CreateService(ctx, &api.CreateServiceRequest{Spec: s})).Service
		}
		record := func() {
			c.swarm.Wait()
			if err := stackapi.Record(ctx, c.swarm.Cluster.MemoryStore, "shop", 0); err != nil {
				t.Fatal(err)
			}
		}
		old := create("shop_old")
		record()
		must(c.docker.RemoveService(ctx, &api.RemoveServiceRequest{ServiceID: old.ID}))
		network := must(c.docker.CreateNetwork(ctx, &api.CreateNetworkRequest{Spec: &api.NetworkSpec{Annotations: inShop("shop_net")}})).Network
		create("shop_new", &api.NetworkAttachmentConfig{Target: network.ID})
		record()

		var calls []string
		c.swarm.Refuse = func(method string) error {
			calls = append(calls, method)
			if method == "RemoveNetwork" && len(calls) < 6 {
				return status.Error(codes.FailedPrecondition, "network is in use by task x")
			}
			return nil
		}
		if _, err := c.stacks().Rollback(ctx, &holdfast.RollbackRequest{Name: "shop", Number: 1}); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(calls, " "); got != "GetService RemoveService CreateService RemoveNetwork RemoveNetwork RemoveNetwork" {
			t.Errorf("the calls were %s", got)
		}
	})
}
