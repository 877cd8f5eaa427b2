package validate

import (
	"cmp"
	"strconv"
	"strings"

	"holdfast/api"
)

// SourceIn returns the source that a mount has in a task on a node. If the node is nil, the templates for its ID and its hostname stay, so
// that the result is the same on all nodes. So does a template that cannot be expanded.
func SourceIn(m *api.Mount, t *api.Task, n *api.Node) string {
	if !strings.Contains(m.Source, "{{") {
		return m.Source
	}

	x := expansion{service: &t.ServiceAnnotations}
	x.begin()
	c := x.context
	c.Node.ID, c.Node.Hostname = "{{.Node.ID}}", "{{.Node.Hostname}}"
	if n != nil {
		c.Node.ID, c.Node.Hostname = n.ID, n.Description.GetHostname()
	}

	c.Service.ID, c.Task.ID, c.Task.Slot = t.ServiceID, t.ID, t.NodeID
	if t.Slot != 0 {
		c.Task.Slot = strconv.FormatUint(t.Slot, 10)
	}
	c.Task.Name = c.Service.Name + "." + c.Task.Slot + "." + t.ID
	return cmp.Or(x.expand(m.Source, "source"), m.Source)
}
