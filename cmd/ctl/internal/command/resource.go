package command

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
)

// FullName returns the name of an object for people: KIND/NAME for a resource.
func FullName(k *kinds.Kind, o kinds.Object) string {
	return kinds.QualifiedName(kinds.ResourceKind(o), k.Name(o))
}

// PrintedName returns what -o name prints for an object. That is KIND/NAME for a resource with a JSON value or a slash in its name. Scripts
// may rely on the plain name of other resources, which SwarmKit's API can also store.
func PrintedName(k *kinds.Kind, o kinds.Object) string {
	if r, ok := o.(*api.Resource); ok && (jsonvalue.Is(r.Payload) || strings.Contains(r.Annotations.Name, "/")) {
		return FullName(k, o)
	}
	return k.Name(o)
}

// CheckResourceKind fails with errkind.NotFound if no extension defines a kind of resource. A user who cannot find that out gets no error.
func CheckResourceKind(ctx context.Context, c *client.Client, kind string) error {
	_, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: kind})
	switch {
	case errkind.Is(err, errkind.NotFound):
		known, _ := names(ctx, c, kinds.Extension().Noun, "") // they are only for the hint
		hint := cmp.Or(display.DidYouMean(kind, known), "to list the kinds: ctl resource kinds")
		return errkind.New(errkind.NotFound, "there is no kind of resource %q", kind).WithHint("%s", hint)
	case errkind.Is(err, errkind.NotAllowed), errkind.Is(err, errkind.OutOfRange):
		return nil
	}
	return err
}

// resourceColumns returns the columns that lists of resources have after their kind.
func resourceColumns() []cli.Column[kinds.Object] {
	ttl := func(r *api.Resource) string {
		if r.TTL == nil {
			return ""
		}
		return kinds.TTL(r).String()
	}
	return []cli.Column[kinds.Object]{
		{Title: "TTL", Value: Of(ttl), Fit: cli.Fit{Optional: true}},
		{Title: "VALUE", Value: Of(func(r *api.Resource) string { return ValueText(r.Payload) })},
		{Title: "STATUS", Holds: holds.Essential, Value: Of(func(r *api.Resource) string { return ValueText(r.Status) })},
	}
}

// ValueText returns a resource's value or status, on one line.
func ValueText(a *types.Any) string {
	if a == nil {
		return ""
	}
	compact, ok := compactJSON(a)
	if !ok {
		return fmt.Sprintf("(%d bytes)", len(a.Value))
	}
	return string(compact)
}

// compactJSON returns the JSON in an Any without spacing. ok is false if it holds something else.
func compactJSON(a *types.Any) (compact json.RawMessage, ok bool) {
	if !jsonvalue.Is(a) && !jsonvalue.IsUnmarked(a) {
		return nil, false
	}
	var b bytes.Buffer
	err := json.Compact(&b, a.Value)
	return b.Bytes(), err == nil
}

// encodeResource returns a resource as JSON in which its own JSON is readable, in the fields value and status. encode would print that in
// base64. JSON without a type URL also keeps its base64 form, because scripts may read that.
func encodeResource(r *api.Resource, encode func(*api.Resource) ([]byte, error)) ([]byte, error) {
	rest := *r
	var members [][]byte
	if compact, ok := compactJSON(r.Payload); ok {
		members = append(members, fmt.Appendf(nil, `"value":%s`, compact))
		if jsonvalue.Is(r.Payload) {
			rest.Payload = nil
		}
	}
	if compact, ok := compactJSON(r.Status); ok && jsonvalue.Is(r.Status) { // both forms of a status have the same field name
		members, rest.Status = append(members, fmt.Appendf(nil, `"status":%s`, compact)), nil
	}
	data, err := encode(&rest)
	if err != nil {
		return nil, err
	}
	if others := data[1 : len(data)-1]; len(others) > 0 { // what is between the braces
		members = slices.Insert(members, 0, others)
	}
	return fmt.Appendf(nil, "{%s}", bytes.Join(members, []byte(","))), nil
}
