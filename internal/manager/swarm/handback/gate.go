package handback

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/docker/managerengine"
	"holdfast/internal/manager/engines/plugins"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/constraint"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/secretenv"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// check fails unless the engines can take a state now.
func check(ctx context.Context, tx store.ReadTx, g managerengine.Group) error {
	if rules.Follows(tx) != "" {
		return errkind.New(errkind.Refused, "this cluster only follows a Docker swarm").
			WithHint("to stop following, run: managerd follow --leave")
	}
	if len(g) == 0 {
		return errkind.New(errkind.Refused, "there is no manager engine to hand the cluster back to").
			WithHint("promote at least one engine: ctl node promote HOSTNAME")
	}
	if err := g.LookClosely(ctx); err != nil {
		return errkind.New(errkind.Refused, "all manager engines must be reachable: %v", err).
			WithHint("start or demote the unreachable nodes. A backup from before a CA rotation cannot be handed back")
	}
	if own := g.Only((*managerengine.Engine).IsDockers); len(own) > 0 {
		return errkind.New(errkind.Refused, "%s: the engine stores the state of a Docker swarm, which Holdfast does not overwrite",
			strings.Join(own.Names(), ", ")).
			WithHint("if an earlier hand-back has finished, there is nothing left to do; to check, run on that machine: docker node ls")
	}
	if forced := g.Only(func(e *managerengine.Engine) bool { return e.Leads }); len(forced) > 0 {
		return errkind.New(errkind.Refused, "%s: the engine was forced to become the leader of a separate swarm",
			strings.Join(forced.Names(), ", ")).
			WithHint("make the engine leave and join again, or demote it")
	}
	for o := range store.Clusters.After(tx, "") {
		if c, _ := o.(*api.Cluster); c.RootCA.RootRotation != nil {
			return errkind.New(errkind.Refused, "a root CA rotation is in progress").WithHint("wait for the rotation to finish")
		}
	}
	for _, need := range plugins.Needs(tx) {
		if lacking := enginesWithout(tx, need); len(lacking) == len(managerEngines(tx)) {
			return errkind.New(errkind.Refused, "no manager engine has the plugin %s, which the %s %s needs", need.Plugin, need.Noun, need.Object).
				WithHint("install the plugin on %s: Docker calls it on its leader", strings.Join(lacking, ", "))
		}
	}
	return nil
}

func managerEngines(tx store.ReadTx) []*api.Node {
	managers, _ := store.Nodes.FindAll(tx, store.ByField("role", display.Word(api.NodeRole_MANAGER))) // the table has this index
	return slices.DeleteFunc(managers, func(n *api.Node) bool { return !kinds.IsManagerEngine(n) })
}

// enginesWithout returns the hostnames of the manager engines that lack a plugin.
func enginesWithout(tx store.ReadTx, need plugins.Need) (hostnames []string) {
	for _, n := range managerEngines(tx) {
		if !need.IsOn(n) {
			hostnames = append(hostnames, store.Nodes.Name(n))
		}
	}
	return hostnames
}

// warnings returns what SwarmKit cannot hold, and what it would do to containers.
func warnings(tx store.ReadTx) []string {
	const staysHalfDone = "; Docker leaves it paused, but gives the new spec to each task that is added or restarted"
	all := append(resourceWarnings(tx), volumeWarnings(tx)...)
	switch clusterstate.PendingKeyOf(store.ClusterOf(tx)) {
	case clusterstate.Unlocked:
		all = append(all, "autolock is turned off, because nobody has retrieved the unlock key")
	case clusterstate.FormerKey:
		all = append(all, "Docker gets the former unlock key, because nobody has retrieved the new one")
	case clusterstate.NoKeyPending:
	}
	for o := range store.Services.After(tx, "") {
		s, _ := o.(*api.Service)
		spec := &s.Spec
		mayLeaveData := localdata.HasHomes(spec) && !isPinned(tx, s)
		hasSecretVariables := len(secretenv.Of(spec.Task.GetContainer())) > 0
		for text, applies := range map[string]bool{
			"its schedule is lost":                  spec.Schedule != nil,
			"it has not run yet, and would run now": servicespec.IsJob(spec) && len(s.JobRuns) == 0,
			"it is stopped, and Docker starts it":   progress.IsStopped(s),
			"its dependencies are lost":             len(spec.DependsOn) > 0,
			"its node loss policy is lost":          spec.NodeLoss != nil,
			"its tasks are no longer rebalanced":    spec.Rebalance,
			"its deadlines are lost":                spec.StartDeadline != nil || spec.Update.GetProgressDeadline() != nil,
			"its updates no longer have canaries":   spec.Update.GetCanary() > 0,
			"its restart delay no longer grows":     spec.RestartMaxDelay != nil,
			"Docker continues its update":           progress.IsUnfinished(s.UpdateStatus) && !progress.IsPaused(s.UpdateStatus),

			"it has secrets as variables, so Docker can neither update it nor start new tasks until you remove those": hasSecretVariables,

			"Docker may start a task on another node, without its data; pin it with a constraint": mayLeaveData,

			"its last run has failed, and Docker may run it again":   servicespec.LastJobRun(s).GetOutcome() == api.JobRun_FAILED,
			"its update is held at the canary stage" + staysHalfDone: progress.AwaitsPromotion(s.UpdateStatus),
			"its update is paused" + staysHalfDone:                   progress.IsPaused(s.UpdateStatus) && !progress.AwaitsPromotion(s.UpdateStatus),
		} {
			if applies {
				all = append(all, fmt.Sprintf("service %s: %s", spec.Annotations.Name, text))
			}
		}
	}
	for _, need := range plugins.Needs(tx) {
		for _, hostname := range enginesWithout(tx, need) {
			all = append(all, fmt.Sprintf("node %s lacks the plugin %s, which Docker cannot call while that node is the leader", hostname,
				need.Plugin))
		}
	}
	for o := range store.Tasks.After(tx, "") {
		t, _ := o.(*api.Task)
		n, s := store.Nodes.Get(tx, t.NodeID), store.Services.Get(tx, t.ServiceID)
		if n == nil || s == nil || !task.Live(t) {
			continue
		}
		if why := evicts(n, s); why != "" {
			all = append(all, fmt.Sprintf("service %s: its container on %s would stop: %s", s.Spec.Annotations.Name, store.Nodes.Name(n), why))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// volumeWarnings says how to make Docker's managers call the drivers of the cluster volumes. They connect to a driver only when a volume
// is created with it, which must happen after the hand-back, and at an engine's socket.
func volumeWarnings(tx store.ReadTx) (all []string) {
	for _, need := range plugins.Needs(tx) {
		if need.Capability == plugins.CSIController {
			all = append(all, fmt.Sprintf("Docker cannot move the volumes of the driver %s until a volume was created with it; "+
				"after the hand-back, run: docker volume create -d %s --type mount probe && docker volume rm probe",
				need.Plugin, display.ShellWord(need.Plugin)))
		}
	}
	return all
}

// addHarmedServices lists the services in a plan that the user must accept.
func addHarmedServices(tx store.ReadTx, plan *holdfast.HandBackResponse) {
	services, _ := store.Services.FindAll(tx, store.All()) // it needs no index
	for _, s := range services {
		if progress.AwaitsPromotion(s.UpdateStatus) {
			plan.HeldCanaries = append(plan.HeldCanaries, s.Spec.Annotations.Name)
		}
		if progress.IsStopped(s) {
			plan.Stopped = append(plan.Stopped, s.Spec.Annotations.Name)
		}
	}
	slices.Sort(plan.HeldCanaries)
	slices.Sort(plan.Stopped)

	plan.SecretVariables = secretenv.Users(services)
}

// isPinned reports whether the constraints of a service leave SwarmKit at most one node. A drained node counts, since it may return.
func isPinned(tx store.ReadTx, s *api.Service) bool {
	if len(s.Spec.Task.Placement.GetConstraints()) == 0 {
		return false
	}

	allowed := 0
	for o := range store.Nodes.After(tx, "") {
		if n, _ := o.(*api.Node); excludes(n, s) == "" {
			allowed++
		}
		if allowed > 1 {
			return false
		}
	}
	return true
}

// evicts returns why SwarmKit would stop the tasks of a service on a node, or "".
func evicts(n *api.Node, s *api.Service) string {
	if n.Spec.Availability == api.NodeSpec_DRAIN {
		return "the node is being drained"
	}
	return excludes(n, s)
}

// excludes returns why SwarmKit finds that a node does not meet the constraints of a service, or "". It knows neither other names of
// architectures, nor workers that count as managers.
func excludes(n *api.Node, s *api.Service) string {
	for _, c := range constraint.ParseSet(s.Spec.Task.Placement.GetConstraints()) {
		matches := c.Matches(constraint.Node{Node: n, Role: display.Word(n.Role)})
		if strings.EqualFold(c.Key, "node.platform.arch") {
			matches = strings.EqualFold(c.Value, n.Description.GetPlatform().GetArchitecture()) != c.Negated
		}
		if !matches {
			return "under Docker's rules, the node does not meet the constraint on " + c.Key
		}
	}
	return ""
}

func errFound() error {
	return errkind.New(errkind.Refused, "this cluster was handed back already, and Docker leads the swarm").
		WithHint("stop and disable every managerd")
}

// undone returns what an older state would do to the services that some engines have seen.
func undone(tx store.ReadTx, ahead managerengine.Group) (all []string) {
	for _, e := range ahead {
		seen := map[string]bool{}
		for _, o := range e.Objects() {
			later, ok := o.(*api.Service)
			if !ok {
				continue
			}
			seen[later.ID] = true
			switch s := store.Services.Get(tx, later.ID); {
			case s == nil:
				all = append(all, fmt.Sprintf("service %s: it is missing from the state being handed back, so its containers would stop",
					later.Spec.Annotations.Name))
			case !later.Meta.UpdatedAt.Equal(s.Meta.UpdatedAt):
				all = append(all, fmt.Sprintf("service %s: it was changed after this state was saved, so its containers may be replaced",
					s.Spec.Annotations.Name))
			}
		}
		for o := range store.Services.After(tx, "") {
			if !seen[o.GetID()] {
				all = append(all, fmt.Sprintf("service %s: it was removed after this state was saved, and its containers would start again",
					o.Annotated().Name))
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
