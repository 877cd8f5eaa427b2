package past

import (
	"fmt"
	"strings"

	"holdfast/api/holdfast"
)

// ReleaseChanges returns what a release changed, such as "2 created, 1 updated (rollback to 3)".
func ReleaseChanges(r *holdfast.Release) string {
	var done []string
	for _, one := range []struct {
		count uint32
		word  string
	}{{r.Created, "created"}, {r.Updated, "updated"}, {r.Removed, "removed"}} {
		if one.count > 0 {
			done = append(done, fmt.Sprintf("%d %s", one.count, one.word))
		}
	}
	text := strings.Join(done, ", ")
	if text == "" {
		text = "none"
	}
	if r.RollbackOf != 0 {
		text += fmt.Sprintf(" (rollback to %d)", r.RollbackOf)
	}
	return text
}

// PlannedDiffs returns what the dry run of a deployment would change.
func PlannedDiffs(r *holdfast.DeployResponse) []*holdfast.ObjectDiff {
	var objects []*holdfast.ObjectDiff
	for _, ch := range r.Changes {
		d := &holdfast.ObjectDiff{Kind: ch.Kind, ID: ch.ID, Name: ch.Name, Fields: ch.Fields}
		switch ch.Action {
		case holdfast.StackChange_UNCHANGED:
			continue
		case holdfast.StackChange_CREATED:
			d.Action = holdfast.Action_ACTION_CREATE
		case holdfast.StackChange_UPDATED:
			d.Action = holdfast.Action_ACTION_UPDATE
		case holdfast.StackChange_REMOVED:
			d.Action = holdfast.Action_ACTION_REMOVE
		}
		objects = append(objects, d)
	}
	return objects
}
