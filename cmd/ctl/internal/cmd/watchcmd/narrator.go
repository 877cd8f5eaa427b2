package watchcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
)

const (
	// subjectWidth is the least width of the column with the kind and the name. A longer name moves only its own line.
	subjectWidth = 22
	// maxChangedWidth limits what is shown of a resource's change, since its value can have a megabyte.
	maxChangedWidth = 80
	// lookupTimeout keeps an election from holding up the events, which need no leader.
	lookupTimeout = 2 * time.Second
)

// narrator prints a sentence for each event that matters to people, such as "task web.1  running on host2 (nginx:1.29)".
type narrator struct {
	env    *command.Env
	client *client.Client

	differ past.Differ
	nodes  map[string]*api.Node // only their names, by ID; nil for a node that could not be found
	past   *folder              // nil unless the watch is still catching up
	ends   bool                 // the watch ends when it has caught up
}

// tell prints a sentence for each event. Until the watch has caught up, it collects the sentences instead.
func (n *narrator) tell(ctx context.Context, events []client.Event) error {
	now := n.env.Printer().Now
	for _, ev := range events {
		l := line{at: timeOf(ev, now)}
		l.subject, l.news = n.describe(ctx, ev)
		switch {
		case l.news == "":
		case n.past != nil:
			n.past.add(l, by(ev) != "" && strings.Contains(l.news, by(ev)))
		default:
			if err := n.print(&l, clockOf(l.at, now)); err != nil {
				return err
			}
		}
	}
	return nil
}

// catchUp prints what was there before the watch: the changes that are past, or the objects that exist.
func (n *narrator) catchUp(ctx context.Context, present []client.Event) error {
	if err := n.flush(); err != nil {
		return err
	}
	if !n.ends {
		n.env.Notef("Waiting for changes. To see every change and its revision, add -o wide.")
	}
	return n.tell(ctx, present)
}

// flush prints the lines about the past. All later ones are printed at once.
func (n *narrator) flush() error {
	var collected folder
	if n.past != nil {
		collected, n.past = *n.past, nil
	}
	for _, l := range collected.lines {
		if err := n.print(l, cli.ShortTime(l.at, n.env.Printer().Now)); err != nil {
			return err
		}
	}
	return nil
}

func (n *narrator) print(l *line, clock string) error {
	p := n.env.Printer()
	start := fmt.Sprintf("%s  %-*s  ", clock, subjectWidth, cli.Clean(l.subject))
	indent := strings.Repeat(" ", len(clock)+subjectWidth+4)
	_, err := io.WriteString(p.Out, cli.Wrap(cli.Clean(l.text()), start, indent, p.Width))
	return err
}

// timeOf returns the time of an event in the zone of now. It is zero if the object was there before the watch.
func timeOf(ev client.Event, now time.Time) time.Time {
	at, err := types.TimestampFromProto(ev.At)
	if err != nil {
		return time.Time{}
	}
	return at.In(now.Location())
}

// clockOf returns a time without today's date.
func clockOf(at, now time.Time) string {
	switch {
	case at.IsZero():
		return strings.Repeat(" ", len(time.TimeOnly))
	case at.Format(time.DateOnly) != now.Format(time.DateOnly):
		return cli.ShortTime(at, now)
	}
	return at.Format(time.TimeOnly)
}

// describe returns what an event is about, and what has happened to that. The news is "" if people need not know it.
func (n *narrator) describe(ctx context.Context, ev client.Event) (subject, news string) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	k, now, before := command.KindOf(ev.Kind), ev.Object.Value(), ev.Previous.Value()
	if now == nil { // this version does not know the kind
		return k.Noun, command.ActionOf(ev) + by(ev)
	}
	if ev.Action == holdfast.Action_ACTION_REMOVE && before != nil {
		now = before // a removed object has little more than its ID
	}

	subject = command.Subject(k, now)
	if t, ok := now.(*api.Task); ok {
		node := n.node(ctx, t.NodeID)
		return "task " + cmp.Or(kinds.SlotName(t, node), kinds.TaskName(t)), taskNews(ev, t, node)
	}

	switch {
	case ev.Left:
		return subject, "no longer matches the selector"
	case ev.Type == client.Present || ev.Action != holdfast.Action_ACTION_UPDATE || before == nil:
		return subject, n.arrival(ev, k, now)
	}
	return subject, n.update(ctx, ev, k, before, now)
}

// arrival describes an object that was there before the watch, or was created or removed.
func (n *narrator) arrival(ev client.Event, k *kinds.Kind, o kinds.Object) string {
	news := command.ActionOf(ev)
	if r, ok := o.(*api.Resource); ok && ev.Action != holdfast.Action_ACTION_REMOVE && kinds.IsDeleting(r) {
		return "is being deleted" + command.AndWaitsFor(r) // with the selector .deleting, the start of a deletion arrives as a creation
	}
	if r, ok := o.(*api.Resource); ok && ev.Action != holdfast.Action_ACTION_REMOVE && r.Payload != nil {
		return news + by(ev) + ": " + cli.Cut(command.ValueText(r.Payload), maxChangedWidth)
	}
	if k.State != nil && ev.Type == client.Present {
		return news + ", " + command.StateOf(k, o)
	}
	return news + by(ev)
}

func (n *narrator) update(ctx context.Context, ev client.Event, k *kinds.Kind, before, now kinds.Object) string {
	if r, ok := now.(*api.Resource); ok {
		if news := deletionNews(ev, ev.Previous.GetResource(), r); news != "" {
			return news
		}
		changes, _ := changedValue(&n.differ, r, ev.Previous.GetResource()) // without the fields, it is still news
		return strings.TrimSuffix("updated"+by(ev)+": "+cli.Cut(changes, maxChangedWidth), ": ")
	}

	fields, _ := n.differ.Fields(before, now)
	changed := past.ShortNames(past.SpecFields(k, fields))
	switch o := now.(type) {
	case *api.Service:
		return n.serviceNews(ctx, ev, ev.Previous.GetService(), o, changed)
	case *api.Node:
		return nodeNews(ev, ev.Previous.GetNode(), o, changed)
	case *api.Release:
		return n.env.Printer().Prose(releaseNews(ev.Previous.GetRelease(), o))
	}

	if changed == "" {
		return ""
	}
	return "updated (" + changed + ")" + by(ev)
}

// serviceNews describes the update of a service. changed names the fields of its spec that differ.
func (n *narrator) serviceNews(ctx context.Context, ev client.Event, before, s *api.Service, changed string) string {
	isThisRollback := func(r *api.VersionRecord) bool { return r.Rollback && r.Revision == ev.Revision }
	isScaled := progress.WantedSlots(before) != progress.WantedSlots(s) && servicespec.SameButForReplicas(&before.Spec, &s.Spec)

	switch {
	case changed == "" && progress.IsStopped(s) && !progress.IsStopped(before):
		return "stopped" + by(ev)
	case changed == "" && progress.IsStopped(before) && !progress.IsStopped(s):
		return "started" + by(ev)
	case changed == "":
		return n.env.Printer().Prose(rolloutNews(ev, before, s))
	case slices.ContainsFunc(s.VersionRecords, isThisRollback):
		return "rolled back" + n.targetOf(ctx, s) + by(ev)
	case isScaled:
		return fmt.Sprintf("scaled to %d%s", progress.WantedSlots(s), by(ev))
	}
	return fmt.Sprintf("updated to version %d (%s)%s", s.Meta.Generation, changed, by(ev))
}

// targetOf returns " to version N" for a service that was just rolled back, or "" if the history does not tell.
func (n *narrator) targetOf(ctx context.Context, s *api.Service) string {
	versions, _ := past.ServiceVersions(ctx, n.client, s.ID)
	for _, v := range versions {
		if to := v.Outcome.GetRollbackTo(); v.Number == s.Meta.Generation && to != 0 {
			return fmt.Sprintf(" to version %d", to)
		}
	}
	return ""
}

// node returns the node with an ID, or nil. It reads the names again when it meets a new ID.
func (n *narrator) node(ctx context.Context, id string) *api.Node {
	if _, isKnown := n.nodes[id]; isKnown || id == "" {
		return n.nodes[id]
	}

	if n.nodes == nil {
		n.nodes = map[string]*api.Node{}
	}
	found, err := command.NodeKeys(ctx, n.client)
	if err == nil {
		n.nodes[id] = nil // it may have been removed
		maps.Copy(n.nodes, found)
	}
	return n.nodes[id]
}
