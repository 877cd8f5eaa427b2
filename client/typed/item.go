package typed

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/jsonvalue"
	"holdfast/internal/kinds"
)

// Item is a value with its name.
type Item[T any] struct {
	// Name is unique in the table, ignoring case. It has up to 253 letters and digits, and between them also - _ . and /.
	Name   string
	Labels map[string]string
	// TTL is the time to live, at least one second, or 0 for an item that does not expire. The cluster removes the item when this time has
	// passed since the last call of Table.Renew, or since the last change of anything but its status.
	TTL   time.Duration
	Value T

	// The cluster sets the following fields, and writes ignore them. They are empty for an item that the current transaction has created.
	ID         string
	Revision   uint64 // of the last change
	Generation uint64 // rises with each change of anything but the status
	CreatedAt  time.Time
	UpdatedAt  time.Time
}

// codec converts between items and resources.
type codec[T any] struct {
	kind   string
	status []int // index of the struct field with the status, or nil
}

func newCodec[T any](kind string) (codec[T], error) {
	c, t := codec[T]{kind: kind}, reflect.TypeFor[T]()
	isPointer := t.Kind() == reflect.Pointer
	if isPointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return c, nil
	}
	for _, f := range reflect.VisibleFields(t) {
		tag, isTagged := f.Tag.Lookup("holdfast")
		if !isTagged {
			continue
		}
		isDirect := f.IsExported() && len(f.Index) == 1 && !isPointer
		if tag != "status" || f.Tag.Get("json") != "-" || !isDirect || c.status != nil {
			return c, errkind.New(errkind.Invalid, "the field %s of %v cannot hold the status", f.Name, reflect.TypeFor[T]()).
				WithHint(`use a struct type, not a pointer, and give one of its own exported fields the tags json:"-" holdfast:"status"`)
		}
		c.status = f.Index
	}
	return c, nil
}

// statusOf returns the field of a value that holds the status.
func (c codec[T]) statusOf(value *T) reflect.Value {
	return reflect.ValueOf(value).Elem().FieldByIndex(c.status)
}

// decode returns a resource as an item, which shares no memory with it. If the value does not fit the type, the item has all other fields.
func (c codec[T]) decode(r *api.Resource) (Item[T], error) {
	item := Item[T]{
		Name: r.Annotations.Name, Labels: maps.Clone(r.Annotations.Labels), TTL: kinds.TTL(r),
		ID: r.ID, Revision: r.Meta.Version.Index, Generation: r.Meta.Generation,
		CreatedAt: timeOf(r.Meta.CreatedAt), UpdatedAt: timeOf(r.Meta.UpdatedAt),
	}
	var value T
	err := unmarshal("value", r.Payload, &value)
	if err == nil && c.status != nil {
		err = unmarshal("status", r.Status, c.statusOf(&value).Addr().Interface())
	}
	if err == nil {
		item.Value = value
	}
	return item, errkind.Naming(err, c.kind, item.Name)
}

func unmarshal(path string, a *types.Any, into any) error {
	if a == nil {
		return nil
	}
	if !jsonvalue.Is(a) {
		return errkind.Field(path, "is not JSON: it has the type %q", a.TypeUrl)
	}
	if err := json.Unmarshal(a.Value, into); err != nil {
		return &errkind.Error{Kind: errkind.Invalid, Field: path, Msg: fmt.Sprintf("cannot be decoded into the Go type: %v", err), Err: err}
	}
	return nil
}

// encode returns an item as a new resource.
func (c codec[T]) encode(item Item[T]) (r *api.Resource, err error) {
	r = &api.Resource{Kind: c.kind, Annotations: api.Annotations{Name: item.Name, Labels: maps.Clone(item.Labels)}}
	if item.TTL != 0 {
		r.TTL = types.DurationProto(item.TTL)
	}
	r.Payload, err = marshal("value", &item.Value)
	if err == nil && c.status != nil && !c.statusOf(&item.Value).IsZero() {
		r.Status, err = marshal("status", c.statusOf(&item.Value).Addr().Interface())
	}
	return r, errkind.Naming(err, c.kind, item.Name)
}

func marshal(path string, value any) (*types.Any, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		return nil, &errkind.Error{Kind: errkind.Invalid, Field: path, Msg: fmt.Sprintf("cannot be encoded as JSON: %v", err), Err: err}
	}
	return jsonvalue.Wrap(bytes.TrimSuffix(b.Bytes(), []byte{'\n'})), nil
}

// change returns a stored resource after fn has changed it as an item.
//
// A value or status that fn leaves alone keeps its stored JSON, which may be spelled differently or have fields that T lacks. Otherwise a
// change of the status would be a change of the spec, too.
func (c codec[T]) change(stored *api.Resource, fn func(*Item[T]) error) (*api.Resource, error) {
	item, err := c.decode(stored)
	if err != nil {
		return nil, err
	}
	before, err := c.encode(item)
	if err != nil {
		return nil, err
	}
	if item.Labels == nil {
		item.Labels = map[string]string{} // so that fn can add one
	}
	if err := fn(&item); err != nil {
		return nil, err
	}
	after, err := c.encode(item)
	if err != nil {
		return nil, err
	}
	if item.Name != stored.Annotations.Name {
		return nil, errkind.Field("name", "cannot be changed to %s", item.Name).On(c.kind, stored.Annotations.Name).
			WithHint("delete the item and create another one, in one transaction")
	}
	next := *stored
	next.Annotations.Labels, next.TTL = after.Annotations.Labels, after.TTL
	if !after.Payload.Equal(before.Payload) {
		next.Payload = after.Payload
	}
	if !after.Status.Equal(before.Status) {
		next.Status = after.Status
	}
	return &next, nil
}

func timeOf(t *types.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return time.Unix(t.Seconds, int64(t.Nanos))
}
