package typed

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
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
	// Session is the ID of the Session that the item belongs to, or empty. The cluster removes the item soon after the session has ended.
	// A write that joins a session which has ended fails with errkind.Refused.
	Session string
	// Owner is the KIND/NAME of the item that owns this one, or empty. The owner must exist, and its deletion deletes this item first.
	// Put keeps the stored owner if this is empty, and Update can clear it.
	Owner string
	// Finalizers names the cleanups that must be done before the item is removed. Put adds them to the stored ones, and Update
	// can remove some.
	Finalizers []string

	// The cluster sets the following fields, and no write changes them. They are empty for an item that the current transaction has created.
	ID         string
	Revision   uint64 // of the last change
	Generation uint64 // rises with each change of anything but the status
	CreatedAt  time.Time
	UpdatedAt  time.Time
	DeletedAt  time.Time // zero unless the item was deleted, and still waits for its finalizers or its children
}

// codec converts between items and resources.
type codec[T any] struct {
	kind   string
	status []int      // index of the struct field with the status, or nil
	own    *ownSchema // nil unless the program's schema requires properties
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
		Name: r.Annotations.Name, Labels: maps.Clone(r.Annotations.Labels), TTL: kinds.TTL(r), Session: r.SessionID,
		Owner: r.Owner, Finalizers: slices.Clone(r.Finalizers),
	}
	item = withMeta(item, r)
	var value T
	err := unmarshal("value", r.Payload, &value)
	if err == nil {
		err = c.own.check(r)
	}
	if err == nil && c.status != nil {
		err = unmarshal("status", r.Status, c.statusOf(&value).Addr().Interface())
	}
	if err == nil {
		item.Value = value
	}
	return item, errkind.Naming(err, c.kind, item.Name)
}

// withMeta returns an item with the fields that the cluster has set in a resource.
func withMeta[T any](item Item[T], r *api.Resource) Item[T] {
	item.ID, item.Revision, item.Generation = r.ID, r.Meta.Version.Index, r.Meta.Generation
	item.CreatedAt, item.UpdatedAt = timeOf(r.Meta.CreatedAt), timeOf(r.Meta.UpdatedAt)
	item.DeletedAt = timeOf(r.DeletedAt)
	return item
}

func unmarshal(path string, a *types.Any, into any) error {
	if a == nil {
		return nil
	}
	if !jsonvalue.Is(a) {
		return errkind.Field(path, "is not JSON: it has the type %q", a.TypeUrl)
	}
	if err := jsonvalue.Unmarshal(a.Value, into); err != nil {
		return &errkind.Error{Kind: errkind.Invalid, Field: path, Msg: fmt.Sprintf("cannot be decoded into the Go type: %v", err), Err: err}
	}
	return nil
}

// encode returns an item as a new resource.
func (c codec[T]) encode(item Item[T]) (r *api.Resource, err error) {
	r = &api.Resource{Kind: c.kind, Annotations: api.Annotations{Name: item.Name, Labels: maps.Clone(item.Labels)}}
	r.SessionID, r.Owner, r.Finalizers = item.Session, item.Owner, slices.Clone(item.Finalizers)
	if item.TTL != 0 {
		r.TTL = types.DurationProto(item.TTL)
	}
	r.Payload, err = marshal("value", &item.Value)
	if err == nil && c.status != nil && !c.statusOf(&item.Value).IsZero() {
		r.Status, err = c.encodeStatus(&item.Value)
	}
	return r, errkind.Naming(err, c.kind, item.Name)
}

// encodeNew is encode for an item that does not replace the one that it was read from. It also returns the item as it is stored.
func (c codec[T]) encodeNew(item Item[T]) (_ Item[T], r *api.Resource, err error) {
	r, err = c.encode(item)
	if wasRead := item.ID != ""; err != nil || !wasRead {
		return item, r, err
	}

	if r, err = kinds.AsCopy(r); err != nil {
		return item, nil, errkind.Field("session", "is set in a copy of another item, which would vanish with that session").
			On(c.kind, item.Name).WithHint("clear Session; to join the session on purpose, clear ID")
	}
	if c.status != nil {
		c.statusOf(&item.Value).SetZero()
	}
	return item, r, nil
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
// Only what fn has changed is applied to the stored JSON, which may have fields that T lacks and numbers that T rounds.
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
			WithHint("keep the name, and put the new one into a label or the value; deleting the item would also delete its children, " +
				"and run its cleanups")
	}
	next := *stored
	next.Annotations.Labels, next.TTL, next.SessionID = after.Annotations.Labels, after.TTL, after.SessionID
	next.Owner, next.Finalizers = after.Owner, after.Finalizers
	next.Payload, err = merge("value", reflect.TypeFor[T](), stored.Payload, before.Payload, after.Payload)
	if err == nil && !after.Status.Equal(before.Status) {
		next.Status, err = c.mergeStatus(stored.Status, &item.Value)
	}
	return &next, errkind.Naming(err, c.kind, item.Name)
}

// mergeStatus returns a stored status, which may be nil, after it was changed to that of a value.
func (c codec[T]) mergeStatus(stored *types.Any, value *T) (*types.Any, error) {
	after, err := c.encodeStatus(value)
	if err != nil {
		return nil, err
	}

	t, merged := c.statusOf(value).Type(), after
	if before := reencode(t, stored); before != nil && stored != nil {
		if merged, err = merge("status", t, stored, before, after); err != nil {
			return nil, err
		}
	}
	if isCleared := c.statusOf(value).IsZero() && jsonvalue.Same(merged, after); isCleared {
		return nil, nil
	}
	return merged, nil
}

// encodeStatus returns the status of a value even if it is zero, or nil if T has no status.
func (c codec[T]) encodeStatus(value *T) (status *types.Any, err error) {
	if c.status != nil {
		status, err = marshal("status", c.statusOf(value).Addr().Interface())
	}
	return status, err
}

// fitsStatus reports whether a stored status can be decoded. If T has no status, that belongs to others.
func (c codec[T]) fitsStatus(status *types.Any) bool {
	return c.status == nil || unmarshal("status", status, c.statusOf(new(T)).Addr().Interface()) == nil
}

func timeOf(t *types.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return time.Unix(t.Seconds, int64(t.Nanos))
}
