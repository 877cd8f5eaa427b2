package listing

import (
	"context"
	"maps"
	"slices"
	"time"

	"holdfast/client"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

// computeTimeout keeps an election from holding up the events of a watch, which need no leader.
const computeTimeout = 2 * time.Second

// computeFunc is the type of Ls.Computed. It returns its columns even with an error.
type computeFunc = func(context.Context, *client.Client, []kinds.Object) ([]cli.Column[kinds.Object], error)

// computed has the cells that a watch appends to the rows of its objects. A nil *computed appends none.
type computed struct {
	client  *client.Client
	compute computeFunc

	columns []cli.Column[kinds.Object] // of the last refresh
	objects map[string]kinds.Object
	cells   map[string][]string // as they were last printed, by the ID of the object
}

func newComputed(c *client.Client, compute computeFunc) *computed {
	return &computed{client: c, compute: compute, objects: map[string]kinds.Object{}, cells: map[string][]string{}}
}

// refresh computes the cells of some objects, and returns the objects whose cells have changed. If that fails, the cells stay as they are
// until the next refresh. The watch itself reports a lost connection.
func (c *computed) refresh(ctx context.Context, objects ...kinds.Object) (changed []kinds.Object) {
	if c == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, computeTimeout)
	defer cancel()
	columns, err := c.compute(ctx, c.client, objects)
	c.columns = columns

	for _, o := range objects {
		c.objects[o.GetID()] = o
		if err != nil {
			continue
		}

		var cells []string
		for _, column := range columns {
			cells = append(cells, column.Value(o))
		}
		if !slices.Equal(cells, c.cells[o.GetID()]) {
			c.cells[o.GetID()] = cells
			changed = append(changed, o)
		}
	}
	return changed
}

// refreshAll is refresh for all objects that have a row.
func (c *computed) refreshAll(ctx context.Context) []kinds.Object {
	var all []kinds.Object
	for _, id := range slices.Sorted(maps.Keys(c.objects)) {
		all = append(all, c.objects[id])
	}
	if len(all) == 0 {
		return nil
	}
	return c.refresh(ctx, all...)
}

func (c *computed) forget(o kinds.Object) {
	if c != nil {
		delete(c.objects, o.GetID())
		delete(c.cells, o.GetID())
	}
}

func (c *computed) lastColumns() []cli.Column[kinds.Object] {
	if c == nil {
		return nil
	}
	return c.columns
}

// cellsOf returns one cell for each title. They are empty if they could not be computed.
func (c *computed) cellsOf(o kinds.Object) []string {
	if c == nil {
		return nil
	}
	cells := make([]string, len(c.columns))
	copy(cells, c.cells[o.GetID()])
	return cells
}
