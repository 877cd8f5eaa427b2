package servicelabel

import (
	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
)

// OneOff marks a job that "ctl service run" has created. Its value is the name of the service whose settings the job has.
const OneOff = prefix + "one-off"

// OneOffShares marks such a job if it takes no hold on what it mounts.
const OneOffShares = OneOff + ".share-volumes"

// IsOneOff reports whether a spec is that of a one-off command. The label alone does not show it, because users may copy labels.
func IsOneOff(spec *api.ServiceSpec) bool {
	labels := spec.Annotations.Labels
	return labels[OneOff] != "" && labels[kinds.StackLabel] == "" && servicespec.IsJob(spec) && spec.Schedule == nil
}

// Holds reports whether a task is a one-off command that has to itself what it mounts for writing.
func Holds(t *api.Task) bool {
	labels := t.ServiceAnnotations.Labels
	return labels[OneOff] != "" && labels[OneOffShares] == "" && labels[kinds.StackLabel] == "" && t.JobIteration != nil
}

// The history keeps only the spec of a removed job. So ctl gives the result of a one-off command as the reason for the removal.
const (
	OneOffSucceeded = "the command succeeded"
	OneOffFailed    = "the command failed: " // followed by the cause
)
