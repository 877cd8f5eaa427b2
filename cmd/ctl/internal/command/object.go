package command

import (
	"context"
	"fmt"
	"iter"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command/servicelist"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

// KindOf returns the kind with a number. If this version does not know the kind, only its noun is set, and its
// objects are nil.
func KindOf(number holdfast.Kind) *kinds.Kind {
	if k := kinds.Of(kinds.All(), number); k != nil {
		return k
	}
	return &kinds.Kind{Number: number, Noun: fmt.Sprintf("kind-%d", number)}
}

// KindNamed returns the kind with a name, in the singular or in the plural.
func KindNamed(noun string) (*kinds.Kind, error) {
	for _, k := range kinds.All() {
		if noun == k.Noun || noun == k.Noun+"s" {
			return k, nil
		}
	}
	return nil, fmt.Errorf("%q is not one of %s", noun, strings.Join(Nouns(), ", "))
}

// Nouns returns the names of all kinds.
func Nouns() []string {
	var all []string
	for _, k := range kinds.All() {
		all = append(all, k.Noun)
	}
	return all
}

// ViewOf returns the columns that are printed for a kind.
func ViewOf(k *kinds.Kind) cli.View[kinds.Object] {
	if k.Number == holdfast.Kind_KIND_SERVICE {
		return ViewWith(k, servicelist.Stored())
	}
	return ViewWith(k, k.Columns)
}

// ViewWith is ViewOf with other columns than those of the kind.
func ViewWith(k *kinds.Kind, columns []kinds.Column[kinds.Object]) cli.View[kinds.Object] {
	v := cli.View[kinds.Object]{ID: kinds.Object.GetID, Name: func(o kinds.Object) string { return PrintedName(k, o) }}
	v.Wide = wideColumns(k, columns)
	v.Order = func(a, b kinds.Object) int { return display.CompareNames(FullName(k, a), FullName(k, b)) }

	for _, c := range columns {
		column := cli.Column[kinds.Object]{Title: c.Title, Holds: c.Holds, Value: c.Value}
		switch {
		case c.Holds.Any(holds.Image):
			column.Brief = func(o kinds.Object) string { return display.ShortImage(c.Value(o)) }
		case c.Title == "NAME" && k.Number == holdfast.Kind_KIND_TASK: // it ends with the ID, which has a column of its own
			column.Brief = func(o kinds.Object) string { return strings.TrimSuffix(c.Value(o), "."+o.GetID()) }
		case c.Title == "CURRENT STATE":
			column.Value = func(o kinds.Object) string { return StateOf(k, o) }
		case c.Title == "ERROR" && k.Number == holdfast.Kind_KIND_TASK:
			column.Value = func(o kinds.Object) string { return task.Problem(o.(*api.Task)) } //nolint:errcheck // it is a list of tasks
		case c.Title == "ACTOR":
			column.TerminalTitle = "WHO" // as in histories
		case c.Holds.Any(holds.ID):
			column.Optional = k.UniqueNames || k.Number == holdfast.Kind_KIND_RESOURCE // commands take the name as well
		}
		v.Columns = append(v.Columns, column)
	}
	if k.Number == holdfast.Kind_KIND_RESOURCE {
		v.Columns = append(v.Columns, resourceColumns()...)
	}
	return v
}

// StateOf returns the state of an object whose kind has states.
func StateOf(k *kinds.Kind, o kinds.Object) string {
	if t, ok := o.(*api.Task); ok {
		return task.StateWord(t)
	}
	return k.State(o)
}

// Unwrap returns the object that a manager sent, or an error if it is not of the kind. It removes secret data, even
// though managers should not have sent any.
func Unwrap(k *kinds.Kind, o *holdfast.Object) (kinds.Object, error) {
	found := o.Value()
	if found == nil || o.ValueField() != int32(k.Number) || found.GetID() == "" {
		return nil, errkind.New(errkind.Internal, "the manager sent an object that is not a %s or has no ID", k.Noun)
	}
	return k.Redact(found), nil
}

// Find returns the objects of a kind that match a request, in the order that it asks for.
func Find(ctx context.Context, c *client.Client, k *kinds.Kind, r *holdfast.ListRequest) iter.Seq2[kinds.Object, error] {
	r.Kind = k.Number
	return func(yield func(kinds.Object, error) bool) {
		for o, err := range c.Find(ctx, r) {
			var found kinds.Object
			if err == nil {
				found, err = Unwrap(k, o)
			}
			if !yield(found, err) {
				return
			}
		}
	}
}

// FindAs returns all objects of a kind that match a selector, with their concrete type.
func FindAs[T kinds.Object](ctx context.Context, c *client.Client, k *kinds.Kind, selector holdfast.Selector) (all []T, _ error) {
	for o, err := range Find(ctx, c, k, &holdfast.ListRequest{Selector: selector}) {
		if err != nil {
			return nil, err
		}
		all = append(all, o.(T)) //nolint:errcheck // Find has checked the kind
	}
	return all, nil
}

// Resolve returns the object that an argument names: see client.Client.Resolve. A task can also be named by its slot, as in web.1.
func Resolve(ctx context.Context, c *client.Client, k *kinds.Kind, arg string) (kinds.Object, error) {
	o, err := c.Resolve(ctx, k.Number, arg)
	if k.Number == holdfast.Kind_KIND_TASK && errkind.Is(err, errkind.NotFound) {
		return resolveSlot(ctx, c, arg, err)
	}
	if err != nil {
		return nil, err
	}
	return Unwrap(k, o)
}

// ResolveAs is Resolve with the concrete type of the object.
func ResolveAs[T kinds.Object](ctx context.Context, c *client.Client, k *kinds.Kind, arg string) (T, error) {
	o, err := Resolve(ctx, c, k, arg)
	typed, _ := o.(T)
	return typed, err
}

// Edit resolves arg and calls edit to change the object. edit is given a copy of the current object, which it may
// modify, and must write it. It is called again if somebody else changed the object meanwhile.
func Edit[T kinds.Typed[T]](
	ctx context.Context, c *client.Client, k *kinds.Kind, arg string, edit func(T) (T, error),
) (T, error) {
	var none T
	o, err := Resolve(ctx, c, k, arg)
	if err != nil {
		return none, err
	}
	return Retry(func() (T, error) {
		r, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: k.Number, ID: o.GetID()})
		if err != nil {
			return none, err
		}
		now, err := Unwrap(k, r.Object)
		if err != nil {
			return none, err
		}
		return edit(now.(T).Copy()) //nolint:errcheck // unwrap has checked that it is of the kind
	})
}
