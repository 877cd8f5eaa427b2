package command

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
)

// Watch calls do for each event of a watch, and prints a note when the connection breaks and when it is back. It
// returns nil when it is interrupted. It also does so after --timeout, unless the watch could not start until then.
func Watch(
	ctx context.Context, env *Env, c *client.Client, opts client.WatchOptions, do func(client.Event) error,
) error {
	began := false
	opts.OnBreak = func(err error) { env.Notef("watch interrupted, reconnecting: %v", err) }
	opts.OnConnect = func(endpoint string) {
		if began {
			env.Notef("watch resumed on the manager at %s", endpoint)
		}
		began = true
	}
	for ev, err := range c.Watch(ctx, opts) {
		switch {
		case err == nil:
		case errors.Is(ctx.Err(), context.Canceled) && errkind.Is(err, errkind.Canceled),
			began && errkind.Is(err, errkind.DeadlineReached) && errors.Is(ctx.Err(), context.DeadlineExceeded):
			return nil
		default:
			return err
		}
		if err := do(ev); err != nil {
			return err
		}
	}
	return nil
}

// Change is an event, as -o json prints it.
type Change struct {
	Revision uint64          `json:"revision,string"`
	Action   string          `json:"action"`
	Kind     string          `json:"kind"`
	At       string          `json:"at,omitempty"`
	Actor    string          `json:"actor,omitempty"`
	Message  string          `json:"message,omitempty"`
	Object   json.RawMessage `json:"object"`
	Previous json.RawMessage `json:"previous,omitempty"`
	Left     bool            `json:"left,omitempty"`
}

// Present is the action shown for an object that existed when the watch started.
const Present = "present"

// PrintChange prints an event as a line of JSON. If previous is set, it includes the object before the change.
func PrintChange(p cli.Printer, k *kinds.Kind, ev client.Event, action string, previous bool) error {
	c := Change{
		Revision: ev.Revision, Action: action, Kind: k.Noun, Left: ev.Left,
		At: display.Time(ev.At), Actor: ev.Actor, Message: ev.Message,
	}
	var err error
	if c.Object, err = encode(p, k, ev.Object); err != nil {
		return err
	}
	if previous && ev.Previous != nil {
		if c.Previous, err = encode(p, k, ev.Previous); err != nil {
			return err
		}
	}
	return p.Line(c)
}

// encode returns an object as JSON, or null if this version does not know its kind.
func encode(p cli.Printer, k *kinds.Kind, o *holdfast.Object) ([]byte, error) {
	inner := o.Value()
	if inner == nil {
		return []byte("null"), nil
	}
	return p.Encode(k.Redact(inner))
}

// ActionOf returns the word for the action of an event, such as created.
func ActionOf(ev client.Event) string {
	if ev.Type == client.Present {
		return Present
	}
	return ActionWord(ev.Action)
}

// ActionWord returns the word for an action.
func ActionWord(a holdfast.Action) string {
	switch a {
	case holdfast.Action_ACTION_CREATE:
		return "created"
	case holdfast.Action_ACTION_UPDATE:
		return "updated"
	case holdfast.Action_ACTION_REMOVE:
		return "removed"
	}
	return strings.ToLower(strings.TrimPrefix(a.String(), "ACTION_"))
}
