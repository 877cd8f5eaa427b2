package kinds

import (
	"cmp"
	"maps"
	"strconv"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/servicespec"
)

func task() Description[*api.Task] {
	return Description[*api.Task]{
		Passing: true,
		Name:    TaskName,
		// A task also has the labels of its service. Its own labels take precedence.
		Labels: func(t *api.Task) map[string]string {
			if len(t.Annotations.Labels) == 0 || len(t.ServiceAnnotations.Labels) == 0 {
				return either(t.Annotations.Labels, t.ServiceAnnotations.Labels)
			}
			both := maps.Clone(t.ServiceAnnotations.Labels)
			maps.Copy(both, t.Annotations.Labels)
			return both
		},
		Keys: func(t *api.Task) *api.Task {
			return &api.Task{ID: t.ID, Meta: t.Meta, Annotations: api.Annotations{Name: TaskName(t)}}
		},
		Fields: []Field[*api.Task]{
			{Name: "service", Values: func(t *api.Task) []string { return one(t.ServiceID) }, Number: 4},
			{Name: "node", Values: func(t *api.Task) []string { return one(t.NodeID) }, Number: 6},
			{Name: "slot", Values: func(t *api.Task) []string { return one(strconv.FormatUint(t.Slot, 10)) }, Scan: true},
			{Name: "service-slot", Values: func(t *api.Task) []string { return one(ServiceSlot(t.ServiceID, t.Slot)) }},
			{Name: "service-state", Values: func(t *api.Task) []string { return one(ServiceState(t.ServiceID, t.Status.State)) }},
			{Name: "state", Values: func(t *api.Task) []string { return one(display.Word(t.Status.State)) }},
			{Name: "desired-state", Values: func(t *api.Task) []string { return one(display.Word(t.DesiredState)) }},
			{Name: "runtime", Values: func(t *api.Task) []string { return runtime(&t.Spec) }, Scan: true},
			{Name: "network", Values: taskNetworks},
			{Name: "secret", Values: func(t *api.Task) []string { return secretsOf(&t.Spec) }},
			{Name: "config", Values: func(t *api.Task) []string { return configsOf(&t.Spec) }},
			{Name: "volume", Values: func(t *api.Task) []string {
				return unique(len(t.Volumes), func(i int) string { return t.Volumes[i].GetID() })
			}},
			held(heldByTask),
			{Name: FieldEndpoint, Values: endpointOfTask},
		},
		Redact: func(t *api.Task) *api.Task {
			public := servicespec.WithoutCredentials(&t.Spec)
			if public == &t.Spec {
				return t
			}
			c := *t
			c.Spec = *public
			return &c
		},
		MayHide: servicespec.MayHaveCredentials,
		State:   func(t *api.Task) string { return display.Word(t.Status.State) },
		Columns: []Column[*api.Task]{
			{"IMAGE", holds.Image, func(t *api.Task) string { return t.Spec.GetContainer().GetImage() }},
			{"NODE", holds.Name, (*api.Task).GetNodeID},
			{"DESIRED STATE", holds.Text, func(t *api.Task) string { return display.Word(t.DesiredState) }},
			{"CURRENT STATE", holds.Essential, func(t *api.Task) string { return display.Word(t.Status.State) }},
			{"ERROR", holds.Sentence, func(t *api.Task) string { return t.Status.Err }},
		},
	}
}

// TaskName returns the name of a task. The default is SERVICE.SLOT.ID, or SERVICE.NODE.ID for a task without a slot.
func TaskName(t *api.Task) string {
	if t.Annotations.Name != "" {
		return t.Annotations.Name
	}
	if t.ServiceAnnotations.Name == "" {
		return t.ID
	}
	place := t.NodeID
	if t.Slot != 0 {
		place = strconv.FormatUint(t.Slot, 10)
	}
	return t.ServiceAnnotations.Name + "." + place + "." + t.ID
}

// SlotName returns SERVICE.SLOT, by which people know a task. The slot of a global service is the hostname of the task's node n. The
// result is "" if the name is not known.
func SlotName(t *api.Task, n *api.Node) string {
	switch service := t.ServiceAnnotations.Name; {
	case service == "":
		return ""
	case t.Slot != 0:
		return service + "." + strconv.FormatUint(t.Slot, 10)
	case n != nil && nodeName(n) != "":
		return service + "." + nodeName(n)
	}
	return ""
}

// ServiceState returns the value of the field service-state, which finds the tasks of a service in one state.
func ServiceState(serviceID string, state api.TaskState) string {
	if serviceID == "" {
		return ""
	}
	return serviceID + "." + display.Word(state)
}

// ServiceSlot returns the value of the field service-slot, which finds the tasks in one slot of a service.
func ServiceSlot(serviceID string, slot uint64) string {
	if serviceID == "" {
		return ""
	}
	return serviceID + "." + strconv.FormatUint(slot, 10)
}

func either(a, b map[string]string) map[string]string {
	if len(a) > 0 {
		return a
	}
	return b
}

// runtime returns what a task runs in: "container", "attachment", or the kind of a generic task.
func runtime(s *api.TaskSpec) []string {
	switch r := s.Runtime.(type) {
	case *api.TaskSpec_Container:
		return []string{"container"}
	case *api.TaskSpec_Attachment:
		return []string{"attachment"}
	case *api.TaskSpec_Generic:
		return one(r.Generic.GetKind())
	}
	return nil
}

// Runtime returns the value of the field runtime, or "" if a spec has none.
func Runtime(s *api.TaskSpec) string { return strings.Join(runtime(s), "") }

func taskNetworks(t *api.Task) []string {
	spec := t.Spec.Networks
	return unique(len(t.Networks)+len(spec), func(i int) string {
		if i < len(t.Networks) {
			return t.Networks[i].GetNetwork().GetID()
		}
		return spec[i-len(t.Networks)].GetTarget()
	})
}

func secretsOf(s *api.TaskSpec) []string {
	refs := s.GetContainer().GetSecrets()
	return unique(len(refs), func(i int) string { return refs[i].GetSecretID() })
}

func configsOf(s *api.TaskSpec) []string {
	refs := s.GetContainer().GetConfigs()
	return unique(len(refs), func(i int) string { return refs[i].GetConfigID() })
}

// InStateSince returns when a task got its present state. The managers' record counts before the engine's, whose clock may be wrong.
func InStateSince(t *api.Task) *types.Timestamp {
	switch {
	case t.Status.State == api.TaskState_RUNNING && t.RunningAt != nil:
		return t.RunningAt
	case t.Status.State > api.TaskState_RUNNING && t.EndedAt != nil:
		return t.EndedAt
	}
	return cmp.Or(t.Status.AppliedAt, t.Status.Timestamp, t.Meta.UpdatedAt)
}
