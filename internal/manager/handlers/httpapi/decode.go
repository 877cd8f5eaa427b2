package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/internal/wire/jsonvalue"
	"holdfast/manager/state/store"
)

// This file decodes the bodies of requests. It keeps values as text, so numbers keep all their digits.

// object is a JSON object whose fields are not decoded yet. Unlike a struct, it matches names exactly. It also keeps null
// and a missing field apart.
type object map[string]json.RawMessage

// decodeObject decodes valid JSON that must be an object with some of the known fields.
func decodeObject(data []byte, known ...string) (object, error) {
	o, err := decodeAnyObject(data)
	if err != nil {
		return nil, err
	}
	return o, o.refuseUnknown(known)
}

func decodeAnyObject(data []byte) (o object, _ error) {
	if json.Unmarshal(data, &o) != nil || o == nil {
		return nil, errkind.New(errkind.Invalid, "a JSON object is required")
	}
	return o, nil
}

func (o object) refuseUnknown(known []string) error {
	for _, name := range slices.Sorted(maps.Keys(o)) {
		if !slices.Contains(known, name) {
			return errUnknown("field", name, known)
		}
	}
	return nil
}

func isNull(data json.RawMessage) bool { return string(data) == "null" }

// has reports whether an object has a field, which may be null.
func (o object) has(field string) bool { return o[field] != nil }

// isSet reports whether an object has a field that is not null.
func (o object) isSet(field string) bool { return o[field] != nil && !isNull(o[field]) }

// text returns a string, or "" if the field is not set.
func (o object) text(field string) (text string, _ error) {
	if o.isSet(field) && json.Unmarshal(o[field], &text) != nil {
		return "", errkind.Field(field, "must be a string")
	}
	return text, nil
}

// revision returns a revision that is a string or a number, or 0 if the field is missing. null is an error, since it would drop a
// condition in silence.
func (o object) revision(field string) (uint64, error) {
	if o[field] == nil {
		return 0, nil
	}
	return parseRevision(field, string(bytes.Trim(o[field], `"`)))
}

func (o object) target() (t target, err error) {
	if t.kind, err = o.text("kind"); err != nil {
		return t, err
	}
	t.name, err = o.text("name")
	return t, err
}

// elements returns the elements of an array, which may be missing.
func (o object) elements(field string) (all []json.RawMessage, _ error) {
	if o.isSet(field) && json.Unmarshal(o[field], &all) != nil {
		return nil, errkind.Field(field, "must be an array")
	}
	if len(all) > store.MaxOperations {
		return nil, &errkind.Error{
			Kind: errkind.Limit, Field: field, Max: fmt.Sprint(store.MaxOperations), Hint: "split the transaction",
			Msg: fmt.Sprintf("has %d entries, at most %d are allowed", len(all), store.MaxOperations),
		}
	}
	return all, nil
}

// decodeItem decodes the body of a PUT or a PATCH. It accepts what a GET has returned. It takes nothing from meta, so that a copy of
// an item gets neither its owner nor its finalizers.
func decodeItem(body []byte, w *write) error {
	if err := jsonvalue.CheckEnclosing("body", body, 1); err != nil {
		return err
	}
	o, err := decodeObject(body, "value", "labels", "ttl", "session", "status", "owner", "finalizers", "version", "kind", "name", "meta")
	if err != nil {
		return err
	}
	if err := o.checkTarget(w.target); err != nil {
		return err
	}
	return w.decodeFields(o)
}

// checkTarget fails if a body names another item than the path.
func (o object) checkTarget(t target) error {
	named, err := o.target()
	switch {
	case err != nil:
		return err
	case named.kind != "" && !strings.EqualFold(named.kind, t.kind):
		return errkind.Field("kind", "differs from the kind in the path")
	case named.name != "" && !strings.EqualFold(named.name, t.name):
		return errkind.Field("name", "differs from the name in the path")
	}
	return nil
}

func (w *write) decodeFields(o object) (err error) {
	if w.version, err = o.revision("version"); err != nil {
		return err
	}
	w.value, w.status = o["value"], o["status"]
	w.dropsLabels, w.dropsTTL = w.verb == verbPut || isNull(o["labels"]), w.verb == verbPut || isNull(o["ttl"])
	hasContent := slices.ContainsFunc([]string{"value", "status", "labels", "ttl", "session", "owner", "finalizers"}, o.has)
	switch {
	case w.verb == verbPut && w.value == nil:
		return errcode.Missing.At("value").WithHint(`send an object such as {"value": {"color": "red"}}`)
	case w.verb == verbPatch && isNull(w.value):
		return errkind.Field("value", "cannot be removed")
	case w.verb == verbDelete && hasContent:
		return errkind.New(errkind.Invalid, "a delete has only the fields op, kind, name and version")
	}
	if w.labels, err = decodeLabels(o["labels"]); err != nil {
		return err
	}
	if w.session, err = decodeReference(o, "session", "to take an item out of its session, use null"); err != nil {
		return err
	}
	if err := w.decodeOwnership(o); err != nil {
		return err
	}
	if w.ttl, err = decodeTTL(o); err != nil {
		return err
	}
	return w.dropIfCopy(o)
}

// dropIfCopy applies the rule for copies if a body is the answer for another item.
func (w *write) dropIfCopy(o object) error {
	meta, _ := decodeAnyObject(o["meta"]) // any other body is no answer
	if original, _ := meta.text("item"); original == "" || strings.EqualFold(original, w.target.String()) {
		return nil
	}

	w.status = nil
	if w.sessionID() != "" {
		return errkind.Field("session", "is set in a copy of another item, which would vanish with that session").
			WithHint("leave out the field session; to join it on purpose, leave out meta")
	}
	return nil
}

// decodeReference returns the value for write.session or write.owner. An empty text comes from a variable that was not set, and must not
// make an item permanent. hint is for that error.
func decodeReference(o object, field, hint string) (reference *string, _ error) {
	text, err := o.text(field)
	if err == nil && o.isSet(field) && text == "" {
		return nil, errcode.Empty.At(field).WithHint("%s", hint)
	}

	if o.has(field) {
		reference = &text
	}
	return reference, err
}

// decodeOwnership decodes the owner and the finalizers. The store checks their spelling.
func (w *write) decodeOwnership(o object) (err error) {
	w.owner, err = decodeReference(o, "owner", "to take an item away from its owner, use null")
	if err != nil || !o.has("finalizers") {
		return err
	}

	// A body of many empty strings would take several times its size, so the array is counted before it is decoded.
	if bytes.Count(o["finalizers"], []byte(",")) > store.MaxOperations {
		return errkind.Field("finalizers", "has too many entries")
	}
	w.finalizers = new([]string)
	if json.Unmarshal(o["finalizers"], w.finalizers) != nil {
		return errkind.Field("finalizers", `must be an array of names, such as ["cloud"]`)
	}
	return nil
}

// decodeLabels takes numbers and booleans for their text, as ctl does. A label that is null is nil.
func decodeLabels(data json.RawMessage) (map[string]*string, error) {
	var given object
	if data != nil && json.Unmarshal(data, &given) != nil {
		return nil, errkind.Field("labels", `must be an object, such as {"tier": "front"}`)
	}
	if jsonvalue.HasLoneSurrogate(data) {
		return nil, errkind.Field("labels", "has one half of a surrogate pair, which is not valid Unicode")
	}
	labels := make(map[string]*string, len(given))
	for key, value := range given {
		switch value[0] {
		case '{', '[':
			return nil, errkind.Field("labels", "the label %.100q must be a string", key)
		case 'n':
			labels[key] = nil
		case '"':
			text, err := given.text(key)
			if err != nil {
				return nil, err
			}
			labels[key] = &text
		default:
			labels[key] = new(string(value))
		}
	}
	return labels, nil
}

func decodeTTL(o object) (*types.Duration, error) {
	if !o.isSet("ttl") {
		return nil, nil
	}
	text, _ := o.text("ttl") // a number gets the error below
	ttl, err := time.ParseDuration(text)
	if err != nil {
		return nil, errkind.Field("ttl", `%.50s is not a duration with a unit, such as "90s" or "12h"`, o["ttl"])
	}
	return types.DurationProto(ttl), nil
}
