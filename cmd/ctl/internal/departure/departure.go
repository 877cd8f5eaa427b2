// Package departure finds the tasks that a change will move away from their local volumes, so that ctl and the web UI can warn of it.
//
//	warnings, err := departure.FromNode(ctx, c, drained)
//
// It predicts what the managers will do, from the objects that any client can read. The managers record what has really happened: see
// package localdata.
package departure

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/orchestration/servicelabel"
	"holdfast/internal/orchestration/task"
	"holdfast/internal/terminal/display"
)

// Concerns reports whether the slots of a service can leave data behind. Sticky slots wait for their nodes instead.
func Concerns(spec *api.ServiceSpec) bool { return localdata.Matters(spec) && !spec.Sticky }

// Warning says that some slots of a service leave a node. why completes "the node is …", and may be empty.
func Warning(spec *api.ServiceSpec, slots []uint64, node, why string) string {
	tasks := "task " + numbers(slots) + " leaves"
	if len(slots) > 1 {
		tasks = "tasks " + numbers(slots) + " leave"
	}
	if why != "" {
		node += ", which is " + why
	}
	remedy := ": ctl service update --sticky " + display.ShellWord(spec.Annotations.Name)
	if spec.Annotations.Labels[kinds.StackLabel] != "" { // the next deployment would take the flag back
		remedy = ", as --sticky does, add " + servicelabel.Sticky + "=true to deploy.labels in the Compose file"
	}
	return fmt.Sprintf("service %s: %s %s on node %s; the data is not copied. To keep tasks with their data%s",
		spec.Annotations.Name, tasks, localdata.Volumes(spec), node, remedy)
}

func numbers(slots []uint64) string {
	const most = 10
	var texts []string
	for _, n := range slots[:min(len(slots), most)] {
		texts = append(texts, strconv.FormatUint(n, 10))
	}
	if len(slots) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(texts, ", "), len(slots)-most)
	}
	return strings.Join(texts, ", ")
}

// FromNode returns a warning for each service whose tasks leave their data when a node gets another spec. n has that spec.
func FromNode(ctx context.Context, c *client.Client, n *api.Node) (warnings []string, _ error) {
	tasks, err := command.FindAs[*api.Task](ctx, c, kinds.Task(), holdfast.Selector{NodeIDs: []string{n.ID}})
	byService := map[string][]*api.Task{}
	for _, t := range tasks {
		if task.Current(t) && task.HasLocalVolume(&t.Spec) && localdata.HomeOf(t).NodeID == n.ID {
			byService[t.ServiceID] = append(byService[t.ServiceID], t)
		}
	}
	if err != nil || len(byService) == 0 {
		return nil, err
	}
	services, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{IDs: slices.Collect(maps.Keys(byService))})
	if err != nil {
		return nil, err
	}
	nodes, err := readNodes(ctx, c)
	for _, s := range services {
		why := "drained"
		if n.Spec.Availability != api.NodeSpec_DRAIN {
			why = nodes.excludes(n, &s.Spec)
		}
		if why == "" || !Concerns(&s.Spec) {
			continue
		}
		var slots []uint64
		for _, t := range localdata.Newest(byService[s.ID]) {
			slots = append(slots, t.Slot)
		}
		warnings = append(warnings, Warning(&s.Spec, slots, kinds.Node().Name(n), why))
	}
	slices.Sort(warnings)
	return warnings, err
}

// WithSpec returns a warning for each node that the tasks of a service leave when it gets a spec. The service may have just got it.
func WithSpec(ctx context.Context, c *client.Client, serviceID string, spec *api.ServiceSpec) (warnings []string, _ error) {
	if !Concerns(spec) {
		return nil, nil
	}
	tasks, err := command.FindAs[*api.Task](ctx, c, kinds.Task(), holdfast.Selector{ServiceIDs: []string{serviceID}})
	if err != nil {
		return nil, err
	}
	nodes, err := readNodes(ctx, c)
	if err != nil {
		return nil, err
	}
	byHome := map[string][]*api.Task{}
	for _, t := range localdata.Newest(tasks) {
		id := cmp.Or(t.SlotState.GetFormerHome().GetNodeID(), localdata.HomeOf(t).NodeID)
		if nodes.byID[id] != nil {
			byHome[id] = append(byHome[id], t)
		}
	}
	for id, residents := range byHome {
		h := home{node: nodes.byID[id], residents: residents, spec: spec}
		slots, why, err := h.leaving(ctx, c, nodes)
		if err != nil {
			return nil, err
		}
		if len(slots) > 0 {
			warnings = append(warnings, Warning(spec, slots, kinds.Node().Name(h.node), why))
		}
	}
	slices.Sort(warnings)
	return warnings, nil
}

// InDeployment returns the warnings of WithSpec for the services that a deployment or a rollback of a stack updates. planned has the specs
// of a dry run, and is nil if the services have their new specs already.
func InDeployment(ctx context.Context, c *client.Client, done *holdfast.DeployResponse, planned []api.ServiceSpec) (all []string, _ error) {
	var updated []string
	for _, change := range done.Changes {
		if change.Kind == holdfast.Kind_KIND_SERVICE && change.Action == holdfast.StackChange_UPDATED {
			updated = append(updated, change.ID)
		}
	}
	if len(updated) == 0 {
		return nil, nil
	}
	services, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{IDs: updated})
	if err != nil {
		return nil, err
	}
	for _, s := range services {
		spec := &s.Spec
		for i := range planned {
			if strings.EqualFold(planned[i].Annotations.Name, s.Spec.Annotations.Name) {
				spec = &planned[i]
			}
		}
		warnings, err := WithSpec(ctx, c, s.ID, spec)
		if err != nil {
			return nil, err
		}
		all = append(all, warnings...)
	}
	slices.Sort(all)
	return all, nil
}

// InRollback is InDeployment for the dry run of a rollback to a release. A service whose placement does not go back keeps its own.
func InRollback(ctx context.Context, c *client.Client, stack string, target uint64, planned *holdfast.DeployResponse) ([]string, error) {
	var specs []api.ServiceSpec
	if target != 0 {
		release, err := c.Stacks().GetRelease(ctx, &holdfast.GetReleaseRequest{Name: stack, Number: target})
		if err != nil {
			return nil, err
		}
		specs = release.Request.GetServices()
	}
	isPlacement := func(f holdfast.FieldDiff) bool { return strings.HasPrefix(f.Path, "spec.task.placement") }
	specs = slices.DeleteFunc(specs, func(spec api.ServiceSpec) bool {
		return slices.ContainsFunc(planned.Kept, func(kept *holdfast.ObjectDiff) bool {
			return strings.EqualFold(kept.Name, spec.Annotations.Name) && slices.ContainsFunc(kept.Fields, isPlacement)
		})
	})
	return InDeployment(ctx, c, planned, specs)
}

// Print prints warnings. The change goes ahead in any case, so an error is a warning, too.
func Print(env *command.Env, warnings []string, err error) {
	if err != nil {
		env.Notef("warning: cannot tell whether tasks leave their local volumes: %v", err)
	}
	for _, warning := range warnings {
		env.Notef("warning: %s", warning)
	}
}

// Warn prints the warnings of WithSpec.
func Warn(ctx context.Context, env *command.Env, c *client.Client, serviceID string, spec *api.ServiceSpec) {
	warnings, err := WithSpec(ctx, c, serviceID, spec)
	Print(env, warnings, err)
}
