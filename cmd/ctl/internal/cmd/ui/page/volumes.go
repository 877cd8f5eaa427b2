package page

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/docker/go-units"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/kinds"
)

// groupPrefix begins the source of a mount that accepts any volume of a group.
const groupPrefix = "group:"

type volumesView struct {
	Text  string
	Rows  some[volumeRow]
	Local some[localRow]
}

// volumeRow leaves out the options of the driver, which can contain passwords.
type volumeRow struct {
	ID, Name, Driver, Group, Size, Access, Availability, Failure string
	State                                                        state
	Nodes                                                        some[link]
	Users                                                        some[string] // the names of services
}

func readVolumes(ctx context.Context, q *request) ([]*api.Volume, error) {
	all, err := command.FindAs[*api.Volume](ctx, q.client, kinds.Volume(), holdfast.Selector{})
	slices.SortFunc(all, func(a, b *api.Volume) int { return strings.Compare(a.Spec.Annotations.Name, b.Spec.Annotations.Name) })
	return all, err
}

func volumes(ctx context.Context, q *request) (volumesView, error) {
	q.Title, q.Section = "Volumes", "volumes"
	v := volumesView{Text: q.form.Get("text")}
	all, err := readVolumes(ctx, q)
	if err != nil {
		return v, err
	}
	local, err := readLocalVolumes(ctx, q, holdfast.Selector{}, v.Text)
	all = slices.DeleteFunc(all, func(o *api.Volume) bool {
		if group, ok := strings.CutPrefix(v.Text, groupPrefix); ok {
			return o.Spec.Group != group
		}
		return !strings.HasPrefix(strings.ToLower(o.Spec.Annotations.Name), strings.ToLower(v.Text))
	})
	if err != nil || len(all)+len(local) == 0 {
		return v, err
	}
	services, err := command.FindAs[*api.Service](ctx, q.client, kinds.Service(), holdfast.Selector{})
	if err != nil {
		return v, err
	}
	nodes, err := rollout.NodesByID(ctx, q.client)
	v.Local = localRows(local, services, nodes)
	users, shown := usersOf(services, clusterSources), first(all, maxObjects)
	v.Rows = some[volumeRow]{All: shown.All, More: shown.More}
	for _, o := range shown.First {
		v.Rows.First = append(v.Rows.First, volumeRowOf(o, nodes, users))
	}
	return v, err
}

// clusterSources returns the sources of a service's cluster mounts, in lower case. A mount has no ID, so its source stands for one.
func clusterSources(s *api.Service) (sources []string) {
	for _, m := range s.Spec.Task.GetContainer().GetMounts() {
		if m.GetType() == api.Mount_CLUSTER {
			sources = append(sources, strings.ToLower(m.Source))
		}
	}
	return sources
}

// volumeRowOf returns the row of a volume. users has the names of services by the sources of their cluster mounts, in lower case.
func volumeRowOf(o *api.Volume, nodes map[string]*api.Node, users map[string][]string) volumeRow {
	row := volumeRow{
		ID: o.ID, Name: o.Spec.Annotations.Name, Driver: o.Spec.Driver.GetName(), Group: o.Spec.Group,
		Access: accessText(o.Spec.AccessMode), Availability: display.Word(o.Spec.Availability),
		Size: sizeText(o), State: volumeState(o), Failure: clustervolume.Failure(o),
	}
	var attached []link
	for _, status := range o.PublishStatus {
		if !clustervolume.IsUsed(status) {
			continue
		}
		to := link{Text: shortID(status.GetNodeID())}
		if n := nodes[status.GetNodeID()]; n != nil {
			to = link{nodeName(n), address("node", "id", n.ID)}
		}
		attached = append(attached, to)
	}
	names := slices.Clone(users[strings.ToLower(row.Name)])
	if row.Group != "" {
		names = append(names, users[groupPrefix+strings.ToLower(row.Group)]...)
	}
	slices.Sort(names)
	row.Nodes, row.Users = first(attached, maxNames), first(slices.Compact(names), maxNames)
	return row
}

// sizeText returns the size that the driver has reported. Without one, it returns the size that the spec asks for, or "".
func sizeText(o *api.Volume) string {
	size := func(n int64) string { return units.BytesSize(float64(n)) }
	least, most := o.Spec.CapacityRange.GetRequiredBytes(), o.Spec.CapacityRange.GetLimitBytes()
	switch actual := o.VolumeInfo.GetCapacityBytes(); {
	case actual > 0:
		return size(actual)
	case least > 0 && most > least:
		return size(least) + " to " + size(most) + " requested"
	case least > 0:
		return size(least) + " requested"
	case most > 0:
		return "at most " + size(most) + " requested"
	}
	return ""
}

func accessText(m *api.VolumeAccessMode) string {
	access, scope := "mount", "single node"
	if m.GetBlock() != nil {
		access = "block"
	}
	if m.GetScope() == api.VolumeAccessMode_MULTI_NODE {
		scope = "multiple nodes"
	}
	sharing := map[api.VolumeAccessMode_Sharing]string{
		api.VolumeAccessMode_READ_ONLY: "read-only", api.VolumeAccessMode_ONE_WRITER: "one writer", api.VolumeAccessMode_ALL: "shared",
	}
	return access + ", " + scope + ", " + cmp.Or(sharing[m.GetSharing()], "one task")
}

func volumeState(o *api.Volume) state {
	word, _, _ := strings.Cut(clustervolume.Status(o), ":")
	switch {
	case clustervolume.Failure(o) != "":
		return state{bad, word}
	case o.PendingDelete, o.VolumeInfo == nil:
		return state{busy, word}
	case len(o.PublishStatus) == 0:
		return state{idle, word}
	}
	return state{good, word}
}

// volumeProblems returns a problem for each volume whose driver's last call has failed.
func volumeProblems(ctx context.Context, q *request) (problems []problem, _ error) {
	all, err := readVolumes(ctx, q)
	for _, o := range all {
		if why, name := clustervolume.Failure(o), o.Spec.Annotations.Name; why != "" {
			problems = append(problems, problemOf(volumeState(o), link{"Volume " + name, address("volumes", "text", name)}, why))
		}
	}
	return problems, err
}
