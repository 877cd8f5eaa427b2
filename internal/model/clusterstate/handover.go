package clusterstate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// HandBackQuestion is asked after the plan.
const HandBackQuestion = "Hand the cluster back to Docker?"

// AbortQuestion is asked before a hand-back is aborted.
const AbortQuestion = "Abort the hand-back and keep using Holdfast?"

// AcceptUsage describes the flag --accept.
const AcceptUsage = "continue even though the service with this `NAME` is stopped, or has held canaries or secrets as variables; " +
	"can be repeated"

// HandBackState describes a state of a hand-back, as holdfast.StatusResponse names it.
func HandBackState(state string) string {
	switch state {
	case "announcing":
		return "a hand-back to Docker is in progress: the workers are receiving the addresses of the manager engines"
	case "committed":
		return "the cluster has been handed back to Docker and no longer accepts writes; " +
			"if the Docker swarm has no leader, run \"ctl cluster hand-back\" to finish the hand-back, " +
			"or \"ctl cluster hand-back --abort\" to keep using Holdfast"
	}
	return "Docker now manages the swarm, so this cluster no longer accepts writes; stop and disable every managerd"
}

// Unfed describes the manager engines that take no feed.
//
// To the managers, an engine that has left the cluster looks like one whose machine is off. So only an engine whose machine has a reachable
// manager gets the advice to join again.
func Unfed(names []string, members []*holdfast.Member) string {
	text := "these manager engines are not receiving the leader's feed, so swarm commands do not work at their sockets: " +
		strings.Join(names, ", ")

	mayBeOff := func(name string) bool {
		return !slices.ContainsFunc(members, func(m *holdfast.Member) bool { return m.Reachable && m.Hostname == name })
	}
	on := slices.DeleteFunc(slices.Clone(names), mayBeOff)
	if len(on) == 0 {
		return text
	}
	return fmt.Sprintf("%s. If the engine of %s has left the cluster, run this on its machine: ctl node join-engine --manager",
		text, strings.Join(on, " or "))
}

// Awaited describes the nodes that have not reached the managers, which are at addrs, since the takeover.
func Awaited(names, addrs []string) string {
	return fmt.Sprintf("these nodes have not connected since the takeover, so their tasks are held: %s; "+
		"check that no firewall blocks TCP connections to %s. If a node is lost, release its tasks: ctl node drain HOSTNAME",
		strings.Join(names, ", "), strings.Join(addrs, ", "))
}

// AwaitedIn is Awaited for the nodes and managers in a status.
func AwaitedIn(r *holdfast.StatusResponse) string {
	var addrs []string
	for _, m := range r.Members {
		addrs = append(addrs, m.Addr)
	}
	return Awaited(r.AwaitedNodes, addrs)
}

// CheckAccepted fails unless the user has accepted each service that a hand-back would harm.
func CheckAccepted(plan *holdfast.HandBackResponse, accepted []string) error {
	return cmp.Or(
		checkCanaries(plan.HeldCanaries, accepted), CheckSecretVariables(plan.SecretVariables, accepted), checkStopped(plan.Stopped, accepted),
	)
}

// checkStopped fails unless each stopped service is accepted.
func checkStopped(stopped, accepted []string) error {
	open := without(stopped, accepted)
	if len(open) == 0 {
		return nil
	}
	return errkind.New(errkind.Refused, "Docker would start these services, which are stopped, so nothing was changed: %s",
		strings.Join(open, ", ")).
		WithHint("start or remove them, or add: --accept %s", strings.Join(open, ","))
}

// checkCanaries fails unless each service whose update is held at the canary stage is accepted. Docker cannot hold an update, so the
// untested spec would reach every task that is started later.
func checkCanaries(held, accepted []string) error {
	open := without(held, accepted)
	if len(open) == 0 {
		return nil
	}
	return errkind.New(errkind.Refused, "the updates of these services are held at the canary stage, so nothing was changed: %s",
		strings.Join(open, ", ")).
		WithHint("run ctl service promote or ctl service rollback for each service, or add: --accept %s", strings.Join(open, ","))
}

// CheckSecretVariables fails unless each service that has secrets as variables is accepted. Docker does not put their values in, so the
// engines would reject every task that is started later.
func CheckSecretVariables(users, accepted []string) error {
	open := without(users, accepted)
	if len(open) == 0 {
		return nil
	}
	return errkind.New(errkind.Refused, "Docker cannot start the tasks of these services, which have secrets as variables, "+
		"so nothing was changed: %s", strings.Join(open, ", ")).
		WithHint("remove these variables, and let the programs read the secrets' files, or add: --accept %s", strings.Join(open, ","))
}

func without(names, accepted []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(accepted, name) })
}

// HandBackPlan returns the lines about a dry run.
func HandBackPlan(r *holdfast.HandBackResponse) []string {
	lines := []string{
		fmt.Sprintf("The managers of the swarm will be %s. History, releases and client certificates are not transferred.",
			strings.Join(r.Managers, ", ")),
	}
	for _, w := range r.Warnings {
		lines = append(lines, "  "+w)
	}
	if len(r.Addrs) > 0 {
		lines = append(lines, "All nodes must be able to reach the managers at "+strings.Join(r.Addrs, ", ")+".")
	}
	if len(r.Missed) > 0 {
		lines = append(lines, "These workers are down, and will not find the new managers: "+strings.Join(r.Missed, ", "))
	}
	return lines
}

// HandBackDone returns the lines about the result.
func HandBackDone(r *holdfast.HandBackResponse) []string {
	lines := []string{
		"Docker now manages the swarm. Stop and disable every managerd. If the Holdfast package is installed, run this on each machine:",
		"", "    systemctl disable --now holdfast",
	}
	if len(r.Missed) > 0 {
		lines = append(lines, "", "These workers did not receive the new managers' addresses, and must leave the swarm and rejoin it: "+
			strings.Join(r.Missed, ", "))
	}
	return lines
}
