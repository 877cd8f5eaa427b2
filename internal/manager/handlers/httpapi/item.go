package httpapi

import (
	"encoding/json"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
)

// target names an item.
type target struct{ kind, name string }

func (t target) String() string { return kinds.QualifiedName(t.kind, t.name) }

// key is the same for all spellings of a name, since the store ignores case.
func (t target) key() string { return strings.ToLower(t.String()) }

// item is a resource as clients get it. Revisions are strings everywhere, because they can be too large for JavaScript's numbers.
type item struct {
	Kind    string            `json:"kind"`
	Name    string            `json:"name"`
	Version uint64            `json:"version,string"`
	Labels  map[string]string `json:"labels,omitempty"`
	TTL     string            `json:"ttl,omitempty"`
	Session string            `json:"session,omitempty"`
	Value   json.RawMessage   `json:"value,omitempty"`
	Status  json.RawMessage   `json:"status,omitempty"`
	Opaque  bool              `json:"opaque,omitempty"` // the value or the status is left out, because it is not JSON
	Meta    *meta             `json:"meta,omitempty"`
}

// meta has the fields of an item that no write can set.
type meta struct {
	Item       string   `json:"item"` // KIND/NAME, by which a write tells a copy
	Generation uint64   `json:"generation"`
	Owner      string   `json:"owner,omitempty"`
	Finalizers []string `json:"finalizers,omitempty"`
	DeletedAt  string   `json:"deletedAt,omitempty"`
}

func metaOf(r *api.Resource) *meta {
	return &meta{
		Item: kinds.QualifiedName(r.Kind, r.Annotations.Name), Generation: r.Meta.Generation,
		Owner: r.Owner, Finalizers: r.Finalizers, DeletedAt: timeOf(r.DeletedAt),
	}
}

// show returns a whole resource as the client gets it.
func show(r *api.Resource) item {
	i := itemOf(r)
	i.Meta = metaOf(r)
	return i
}

// showKeys returns a resource of which the store has sent only the keys. It has meta only to say that it is being deleted.
func showKeys(r *api.Resource) item {
	i := itemOf(r)
	if kinds.IsDeleting(r) {
		i.Meta = metaOf(r)
	}
	return i
}

// itemOf returns a resource without its meta.
func itemOf(r *api.Resource) item {
	i := item{
		Kind: r.Kind, Name: r.Annotations.Name, Version: r.Meta.Version.Index, Labels: r.Annotations.Labels,
		Session: r.SessionID, Value: jsonOf(r.Payload), Status: jsonOf(r.Status),
	}
	i.Opaque = r.Payload != nil && i.Value == nil || r.Status != nil && i.Status == nil
	if r.TTL != nil {
		i.TTL = kinds.TTL(r).String()
	}
	return i
}

// jsonOf returns the JSON in a value, or nil. It does not trust the type URL, because a stored value may never have been checked.
func jsonOf(a *types.Any) json.RawMessage {
	mayBeJSON := a != nil && (jsonvalue.Is(a) || a.TypeUrl == "")
	if !mayBeJSON || jsonvalue.Check("", a.Value) != nil {
		return nil
	}
	return a.Value
}

// change is what a transaction has done to an item, in a watch or a history.
type change struct {
	Action   string `json:"action"`
	Revision uint64 `json:"revision,string"`
	Item     item   `json:"item"`
	Previous *item  `json:"previous,omitempty"`
	Left     bool   `json:"left,omitempty"`
	More     bool   `json:"more,omitempty"`
	At       string `json:"at,omitempty"`
	Actor    string `json:"actor,omitempty"`
	Message  string `json:"message,omitempty"`
}

func actionOf(a holdfast.Action) string {
	return strings.ToLower(strings.TrimPrefix(a.String(), "ACTION_"))
}

func timeOf(t *types.Timestamp) string {
	if t == nil {
		return ""
	}
	return types.TimestampString(t)
}
