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
const AbortQuestion = "Abort the hand-back, and go on with Holdfast?"

// State describes a state of a hand-back, as holdfast.StatusResponse names it.
func State(state string) string {
	switch state {
	case "announcing":
		return "a hand-back to Docker has begun, and the workers learn the addresses of the manager engines"
	case "committed":
		return "the cluster is handed back to Docker and takes no writes; if Docker has no leader, finish with: ctl cluster hand-back, " +
			"or go on with Holdfast: ctl cluster hand-back --abort"
	}
	return "Docker leads the swarm, so this cluster takes no writes; stop and disable every managerd"
}

// Unfed describes the manager engines that take no feed.
func Unfed(names []string) string {
	return "these manager engines take no feed, so their sockets do not serve the swarm: " + strings.Join(names, ", ")
}

// Plan returns the lines about a dry run.
func Plan(r *holdfast.HandBackResponse) []string {
	lines := []string{
		fmt.Sprintf("The managers of the swarm will be %s. History, releases and people's certificates do not go with it.",
			strings.Join(r.Managers, ", ")),
	}
	for _, w := range r.Warnings {
		lines = append(lines, "  "+w)
	}
	if len(r.Addrs) > 0 { // earlier releases do not send them
		lines = append(lines, "All nodes must reach the managers at "+strings.Join(r.Addrs, ", ")+".")
	}
	if len(r.Missed) > 0 {
		lines = append(lines, "These workers are down, and will not find the new managers: "+strings.Join(r.Missed, ", "))
	}
	return lines
}

// Done returns the lines about the result.
func Done(r *holdfast.HandBackResponse) []string {
	lines := []string{"Docker leads the swarm. Stop and disable every managerd."}
	if len(r.Missed) > 0 {
		lines = append(lines, "These workers were missed, and must leave and join again: "+strings.Join(r.Missed, ", "))
	}
	return lines
}
