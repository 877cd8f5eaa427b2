package httpapi

import (
	"bytes"
	"encoding/json"
	"maps"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
)

type verb string

const (
	verbPut    verb = "put"
	verbPatch  verb = "patch"
	verbDelete verb = "delete"
)

// write is what a client wants done to one item.
type write struct {
	verb verb
	target
	condition

	value, status json.RawMessage    // the new JSON, or a merge patch; nil keeps what is stored
	labels        map[string]*string // to set or, if nil, to remove
	ttl           *types.Duration    // nil keeps what is stored
	session       *string            // the ID of the session to join, or "" to leave it; nil keeps what is stored
	owner         *string            // KIND/NAME, or "" for none; nil keeps what is stored
	finalizers    *[]string          // nil keeps what is stored

	dropsLabels, dropsTTL bool // the stored ones go first
}

// sessionID returns the session that the write names, or "".
func (w *write) sessionID() string {
	if w.session == nil {
		return ""
	}
	return *w.session
}

// apply returns what a stored item becomes. Either is nil if there is no item. The result depends on nothing else: see replay.
func (w *write) apply(stored *api.Resource) (_ *api.Resource, err error) {
	if err := w.check(w.target, stored); err != nil {
		return nil, err
	}
	r := api.Resource{Kind: w.kind, Annotations: api.Annotations{Name: w.name}}
	switch {
	case stored == nil && w.verb != verbPut:
		return nil, errcode.NotFound.New().On(noun, w.target.String())
	case w.verb == verbDelete:
		return nil, nil
	case w.verb == verbPut && kinds.IsDeleting(stored): // the success of a PUT promises that the item stays
		return nil, errkind.New(errkind.Refused, "is being deleted, so it cannot be replaced").On(noun, w.target.String()).
			WithHint("wait until it is gone, or use a PATCH")
	case stored != nil:
		r = *stored
	}
	r.Annotations.Labels = w.applyLabels(r.Annotations.Labels)
	if w.dropsTTL || w.ttl != nil {
		r.TTL = w.ttl
	}
	if w.session != nil {
		r.SessionID = *w.session
	}
	if w.owner != nil {
		r.Owner = *w.owner
	}
	if w.finalizers != nil {
		r.Finalizers = w.applyFinalizers(r.Finalizers)
	}
	if r.Payload, err = w.applyJSON("value", r.Payload, w.value); err != nil {
		return nil, err
	}
	r.Status, err = w.applyJSON("status", r.Status, w.status)
	return &r, err
}

// applyFinalizers returns the new finalizers. A PUT that names no version cannot know which ones a controller has added.
func (w *write) applyFinalizers(stored []string) []string {
	if w.verb == verbPut && !w.namesVersion() && len(*w.finalizers) > 0 {
		return kinds.AddFinalizers(stored, *w.finalizers)
	}
	return *w.finalizers
}

func (w *write) applyLabels(stored map[string]string) map[string]string {
	labels := map[string]string{}
	if !w.dropsLabels {
		maps.Copy(labels, stored)
	}
	for key, value := range w.labels {
		if value == nil {
			delete(labels, key)
		} else {
			labels[key] = *value
		}
	}
	if len(labels) == 0 {
		return nil
	}
	return labels
}

// applyJSON returns the new value or status. JSON that means the same stays as it is, so that it makes no new version.
func (w *write) applyJSON(field string, stored *types.Any, given json.RawMessage) (*types.Any, error) {
	var result bytes.Buffer
	switch {
	case given == nil:
		return stored, nil
	case w.verb == verbPut:
		if err := json.Compact(&result, given); err != nil {
			return nil, err
		}
	case isNull(given):
		return nil, nil
	case stored != nil && jsonOf(stored) == nil:
		return nil, &errkind.Error{Kind: errkind.Refused, Field: field, Msg: "is not JSON, so it cannot be patched", Hint: "use a PUT"}
	default:
		merged, err := mergePatch(stored.GetValue(), given)
		if err != nil {
			return nil, err
		}
		result.Write(merged)
	}
	if next := jsonvalue.Wrap(result.Bytes()); !jsonvalue.Same(stored, next) {
		return next, nil
	}
	return stored, nil
}

// mergePatch applies a JSON Merge Patch, as RFC 7396 defines it. document is nil if there is none.
func mergePatch(document, patch []byte) (_ []byte, err error) {
	var tree any
	if document != nil {
		if tree, err = jsonvalue.DecodeExact(document); err != nil {
			return nil, err
		}
	}
	changes, err := jsonvalue.DecodeExact(patch)
	if err != nil {
		return nil, err
	}
	return jsonvalue.EncodeExact(jsonvalue.MergePatch(tree, changes)), nil
}
