package cluster

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/engine"
	"holdfast/errkind"
	"holdfast/internal/model/clusterstate"
)

// unfedWarnings names the manager engines that do not receive the leader's feed. The managers do not know whether such an engine has left
// or is stopped, so ctl asks the engine of this machine.
func unfedWarnings(ctx context.Context, env *command.Env, c *client.Client, r *holdfast.StatusResponse) (all []string) {
	names := r.UnfedEngines
	if own, ok := askOwnEngine(ctx, env, names); ok {
		if problem := departureOf(ctx, c, own.Swarm); problem != "" {
			all = append(all, fmt.Sprintf("the manager engine of this machine, %s, %s", own.Name, problem))
			names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == own.Name })
		}
	}
	if len(names) > 0 {
		all = append(all, clusterstate.Unfed(names, r.Members))
	}
	return all
}

// askOwnEngine returns what the engine of this machine says about itself, if it runs and has one of some hostnames.
func askOwnEngine(ctx context.Context, env *command.Env, names []string) (_ engine.Info, ok bool) {
	host, _ := env.Lookup("DOCKER_HOST")
	if host == "" {
		hostname, _ := os.Hostname() // without one, no name matches
		// systemd would start a stopped engine for a request at its socket.
		if _, err := os.Stat(engine.DefaultPIDFile); err != nil || !slices.Contains(names, hostname) {
			return engine.Info{}, false
		}
		host = engine.Default
	}
	e, err := engine.New(host)
	if err != nil || len(names) == 0 {
		return engine.Info{}, false
	}
	const patience = 3 * time.Second // an engine that hangs must not hold back the status
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	info, err := e.Info(ctx)
	return info, err == nil && slices.Contains(names, info.Name)
}

// departureOf says how an engine has left the cluster, and how it returns. It returns "" unless the engine has certainly left.
func departureOf(ctx context.Context, c *client.Client, s engine.Swarm) string {
	const rejoin = "ctl node join-engine --manager"
	if s.LocalNodeState == "inactive" {
		return "has left the cluster, so it runs no tasks; to let it join again: " + rejoin
	}
	if s.NodeID == "" { // it is locked, or still starts
		return ""
	}
	_, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_NODE, ID: s.NodeID})
	if errkind.Is(err, errkind.NotFound) {
		return "has left the cluster for another swarm; to stop that swarm's tasks here and join again: " +
			"docker swarm leave --force && " + rejoin
	}
	return ""
}
