// Package handbacktext has what ctl and managerd both print about a hand-back.
package handbacktext

import (
	"fmt"
	"strings"

	"holdfast/api/holdfast"
)

// Question is asked after the plan.
const Question = "Hand the cluster back to Docker?"

// AbortQuestion is asked before a hand-back is aborted.
const AbortQuestion = "Abort the hand-back and keep using Holdfast?"

// State describes a state of a hand-back, as holdfast.StatusResponse names it.
func State(state string) string {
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
func Unfed(names []string) string {
	return "these manager engines are not receiving the leader's feed, so swarm commands do not work at their sockets: " +
		strings.Join(names, ", ")
}

// Plan returns the lines about a dry run.
func Plan(r *holdfast.HandBackResponse) []string {
	lines := []string{
		fmt.Sprintf("The managers of the swarm will be %s. History, releases and client certificates are not transferred.",
			strings.Join(r.Managers, ", ")),
	}
	for _, w := range r.Warnings {
		lines = append(lines, "  "+w)
	}
	if len(r.Addrs) > 0 { // earlier releases do not send them
		lines = append(lines, "All nodes must be able to reach the managers at "+strings.Join(r.Addrs, ", ")+".")
	}
	if len(r.Missed) > 0 {
		lines = append(lines, "These workers are down, and will not find the new managers: "+strings.Join(r.Missed, ", "))
	}
	return lines
}

// Done returns the lines about the result.
func Done(r *holdfast.HandBackResponse) []string {
	lines := []string{"Docker now manages the swarm. Stop and disable every managerd."}
	if len(r.Missed) > 0 {
		lines = append(lines, "These workers did not receive the new managers' addresses, and must leave the swarm and rejoin it: "+
			strings.Join(r.Missed, ", "))
	}
	return lines
}
