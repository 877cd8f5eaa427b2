// Package handbacktext has what ctl and managerd both print about a hand-back.
package handbacktext

import (
	"fmt"
	"strings"

	"holdfast/api/holdfast"
)

// Question is asked after the plan.
const Question = "Hand the cluster back to Docker?"

// Plan returns the lines about a dry run.
func Plan(r *holdfast.HandBackResponse) []string {
	lines := []string{
		fmt.Sprintf("The managers of the swarm will be %s. History, releases and people's certificates do not go with it.",
			strings.Join(r.Managers, ", ")),
	}
	for _, w := range r.Warnings {
		lines = append(lines, "  "+w)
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
