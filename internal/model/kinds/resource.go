package kinds

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/errcode"
)

// Fields of resources.
const (
	// FieldResourceKind has the kind of a resource, in lower case.
	FieldResourceKind = "kind"
	// FieldExpires has the value "true" for a resource with a time to live or a session. Older cluster formats have no such resources, so
	// they lack no key of this index, or of the next one.
	FieldExpires = "expires"
	// FieldSession has the ID of the session that a resource belongs to.
	FieldSession = "session"
)

// A resource is an object of a kind that an extension defines.
func resource() Description[*api.Resource] {
	return Description[*api.Resource]{
		Fields: []Field[*api.Resource]{
			{Name: FieldResourceKind, Values: func(r *api.Resource) []string { return one(strings.ToLower(r.Kind)) }},
			{Name: FieldExpires, Values: func(r *api.Resource) []string {
				if !Expires(r) {
					return nil
				}
				return []string{"true"}
			}},
			{Name: FieldSession, Values: func(r *api.Resource) []string {
				if r.SessionID == "" {
					return nil
				}
				return []string{r.SessionID}
			}},
			{Name: FieldOwner, Values: ownerKeys},
			{Name: FieldDeleting, Values: deletingKeys},
		},
		Columns: []Column[*api.Resource]{{"KIND", holds.Name, (*api.Resource).GetKind}},
		Keys: func(r *api.Resource) *api.Resource {
			return &api.Resource{ID: r.ID, Meta: r.Meta, Annotations: api.Annotations{Name: r.Annotations.Name}, Kind: r.Kind}
		},
		Check: checkResource,
	}
}

func checkResource(v View, old, now *api.Resource) error {
	switch {
	case now == nil:
		return nil
	case old != nil && now.Kind != old.Kind:
		return errcode.ImmutableValue.At("kind", old.Kind, now.Kind)
	case old != nil: // migrated data may have duplicates of a name, which must remain usable
		return nil
	case now.Kind == "":
		return errcode.Empty.At("kind")
	}
	for other := range v.Having(holdfast.Kind_KIND_RESOURCE, FieldName, strings.ToLower(now.Annotations.Name)) {
		if kind := ResourceKind(other); strings.EqualFold(kind, now.Kind) {
			return errkind.New(errkind.Exists, "the %s %s already has this name", kind, other.GetID())
		}
	}
	for range v.Having(holdfast.Kind_KIND_EXTENSION, FieldName, strings.ToLower(now.Kind)) {
		return nil
	}
	return errkind.Field("kind", "there is no extension %q", now.Kind).WithHint("create the extension first")
}

// ReplaceResource returns a stored resource with the content of a new one. The owner stays unless the new one has one.
func ReplaceResource(stored, with *api.Resource, keepsStatus bool) *api.Resource {
	next := *stored
	next.Annotations.Labels, next.TTL, next.SessionID, next.Payload = with.Annotations.Labels, with.TTL, with.SessionID, with.Payload
	next.Owner = cmp.Or(with.Owner, stored.Owner)
	next.Finalizers = AddFinalizers(stored.Finalizers, with.Finalizers)
	if !keepsStatus {
		next.Status = with.Status
	}
	return &next
}

// AsCopy returns what may be stored of a resource that was read, and is now written as another one. The status describes the original, and
// with its session, the copy would vanish.
func AsCopy(r *api.Resource) (*api.Resource, error) {
	if r.SessionID != "" {
		return nil, errkind.Field("session_id", "is set in a copy of another item, which would vanish with that session").
			WithHint("leave out the session; to join it on purpose, write a new item instead of one that you have read")
	}

	fresh := *r
	fresh.Status = nil
	return &fresh, nil
}

// AddFinalizers returns the stored finalizers, and those of a write that they lack. A writer that has not read the resource cannot know
// which ones its controllers have added.
func AddFinalizers(stored, written []string) []string {
	all := slices.Clip(stored)
	for _, name := range written {
		if !slices.Contains(stored, name) {
			all = append(all, name)
		}
	}
	return all
}

// ResourceKind returns the kind of a resource, or "" for any other object.
func ResourceKind(o Object) string {
	r, _ := o.(*api.Resource)
	return r.GetKind()
}

// QualifiedName returns KIND/NAME, or only the name if the kind of resource is empty.
func QualifiedName(resourceKind, name string) string {
	if resourceKind == "" {
		return name
	}
	return resourceKind + "/" + name
}

// SplitName splits what a user has given as the name of an object. For a resource, that is NAME or KIND/NAME. A name may contain
// slashes, so the kind ends at the first one.
func SplitName(kind holdfast.Kind, arg string) (resourceKind, name string) {
	resourceKind, name, found := strings.Cut(arg, "/")
	if kind != holdfast.Kind_KIND_RESOURCE || !found || resourceKind == "" || name == "" {
		return "", arg
	}
	return resourceKind, name
}

// OfResourceKind returns a selector's text that is limited to one kind of resource.
func OfResourceKind(kind, where string) string { return OfResourceKinds([]string{kind}, where) }

// OfResourceKinds is OfResourceKind for one or more kinds.
func OfResourceKinds(either []string, where string) string {
	quoted := make([]string, len(either))
	for i, kind := range either {
		quoted[i] = strconv.Quote(kind)
	}

	limit := "." + FieldResourceKind + "=" + quoted[0]
	if len(quoted) > 1 {
		limit = "." + FieldResourceKind + " in (" + strings.Join(quoted, ",") + ")"
	}
	if strings.TrimSpace(where) == "" {
		return limit
	}
	return where + "," + limit // last, so that errors give the right column in the user's text
}

// ResourceField turns the path of a field in a request into the path that users of JSON resources know. For example,
// "operations[2].create.resource.payload" becomes "value".
func ResourceField(path string) string {
	if !strings.HasPrefix(path, "operations[") {
		return path
	}
	_, field, _ := strings.Cut(path, ".resource.")
	switch field {
	case "payload":
		return "value"
	case "session_id":
		return "session"
	}
	return strings.TrimPrefix(field, "annotations.")
}

// TTL returns the time to live of a resource, or 0 if it has none.
func TTL(r *api.Resource) time.Duration {
	if r.GetTTL() == nil {
		return 0
	}
	ttl, err := types.DurationFromProto(r.TTL)
	if err != nil { // the rules refuse such a value
		return 0
	}
	return ttl
}

// Expires reports whether the leader removes a resource by itself, after its time to live or with its session. It is false for nil.
func Expires(r *api.Resource) bool { return r.GetTTL() != nil || r.GetSessionID() != "" }
