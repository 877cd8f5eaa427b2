package stack

import (
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli/display"
	"holdfast/internal/compose"
	"holdfast/internal/model/kinds"
)

const askUnset = "unset-variables"

// unsetVariables asks about the variables that are not set, unless the stack already has the values that result from that.
func (f *files) unsetVariables(uses []compose.UnsetUse, planned *holdfast.DeployResponse, stored specs) command.Question {
	var names []string
	for _, use := range uses {
		if stored.isHarmedBy(use, planned) {
			names = append(names, use.Variable)
		}
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) == 0 {
		return command.Question{}
	}

	q := command.Question{
		Name:    askUnset,
		Causes:  []string{"these variables are not set: " + strings.Join(names, ", ")},
		IsShown: true,
		Prompt:  "Deploy without a value for " + strings.Join(names, ", ") + "?",
		WayOut:  "to leave a variable empty, set " + names[0] + "= or write ${" + names[0] + ":-}",
	}
	if file := (compose.Options{Files: f.names}).EnvFileWith(names); file != "" {
		q.WayOut = "to take the values from a file that has them, add --env-file " + display.ShellWord(file) + "; " + q.WayOut
	}
	return q
}

// isHarmedBy reports whether a deployment changes something that depends on a variable which is not set.
func (stored specs) isHarmedBy(use compose.UnsetUse, planned *holdfast.DeployResponse) bool {
	if use.IsOptional {
		return slices.ContainsFunc(containerOf(stored[strings.ToLower(use.Service)]).GetEnv(), func(entry string) bool {
			value, isThat := strings.CutPrefix(entry, use.Variable+"=")
			return isThat && value != ""
		})
	}

	return slices.ContainsFunc(planned.Changes, func(change *holdfast.StackChange) bool {
		isWritten := change.Action == holdfast.StackChange_CREATED || change.Action == holdfast.StackChange_UPDATED
		switch {
		case !isWritten:
			return false
		case change.Kind != holdfast.Kind_KIND_SERVICE:
			return use.Service == ""
		case use.Field == "", use.Service != "" && !strings.EqualFold(change.Name, use.Service):
			return false
		case use.Service != "" && change.Action == holdfast.StackChange_CREATED:
			return true
		}
		return slices.ContainsFunc(change.Fields, func(f holdfast.FieldDiff) bool { return dependsOn(f.Path, use.Field) })
	})
}

// dependsOn reports whether a changed field is within another one, or contains it.
func dependsOn(changed, field string) bool {
	// Nearly every deployment brings a new image, so that counts only for a variable in its name.
	if changed == "spec.task.container.image" || changed == "spec.annotations.labels["+kinds.ImageLabel+"]" {
		return changed == field
	}
	return strings.HasPrefix(changed, field) || strings.HasPrefix(field, changed)
}
