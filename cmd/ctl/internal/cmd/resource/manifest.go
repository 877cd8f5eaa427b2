package resource

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/duration"
	"holdfast/internal/cli/yamltext"
	"holdfast/internal/wire/jsonvalue"
)

// This file reads the JSON and YAML files of ctl resource apply.
//
//	resources, warnings, err := parseManifest("widgets.yml", text)
//
// Values keep what the user has written: numbers keep all digits, and dates and words such as "no" remain text. Names and
// labels are always text.

// declared is a resource in a file.
type declared struct {
	*api.Resource
	Position string // such as "widgets.yml:12"

	hasOwner, hasFinalizers bool // the file has the field, even if that is empty

	// isInspected is set for the output of inspect, which describes the resource with this ID at this version. Any of these may be missing.
	isInspected bool
	id          string
	version     uint64
	generation  uint64
	updatedAt   time.Time
	hasSession  bool
}

// FullName returns KIND/NAME.
func (r *declared) FullName() string { return nameOf(r.Resource) }

// document is what a file says about one resource, in the form that jsonvalue.Decode returns.
type document struct {
	tree any
	line int
}

// purpose is what a file is read for. In a patch, null removes a field, so YAML's implicit null is refused there.
type purpose int

const (
	asManifest purpose = iota
	asPatch
)

// lineError is an error in a line of a file.
type lineError struct {
	line int
	text string
}

func (e lineError) Error() string { return e.text }

func errorAt(line int, format string, args ...any) error {
	return lineError{line, fmt.Sprintf(format, args...)}
}

// maxDepth leaves room for the levels around a value, so that the managers' limit for the value is the one that users meet.
const maxDepth = jsonvalue.MaxDepth + 2

func errTooDeep(line int) error {
	return errorAt(line, "the value is nested more than %d levels deep", jsonvalue.MaxDepth)
}

// parseManifest returns the resources in the text of a file. Warnings and errors begin with the file's name.
func parseManifest(file, text string) (all []declared, warnings []string, err error) {
	documents, warnings, err := parseDocuments(file, text, asManifest)
	if err != nil {
		return nil, nil, err
	}
	if len(documents) == 0 {
		return nil, nil, fmt.Errorf("%s: the file contains no resources", file)
	}

	all = make([]declared, len(documents))
	for i, d := range documents {
		all[i] = declared{Resource: &api.Resource{}, Position: fmt.Sprintf("%s:%d", file, d.line)}
		if err := all[i].setFields(d.tree); err != nil {
			return nil, nil, fmt.Errorf("%s: %w%s", all[i].Position, err, yamltext.Pasted(text))
		}
	}
	return all, warnings, nil
}

// parseDocuments returns the documents in the text of a file, or the elements of its lists.
func parseDocuments(file, text string, purpose purpose) (documents []document, warnings []string, err error) {
	if text, warnings, err = jsonvalue.CleanFile(file, text); err != nil {
		return nil, nil, err
	}
	text = jsonvalue.ForYAML(text)

	if isJSON(text) {
		documents, err = readJSON(text)
	} else {
		documents, err = readYAML(text, purpose)
	}
	if err == nil {
		return documents, warnings, nil
	}

	position := file
	if e, ok := errors.AsType[lineError](err); ok {
		position = fmt.Sprintf("%s:%d", file, e.line)
	}
	return nil, nil, fmt.Errorf("%s: %w%s", position, err, yamltext.Pasted(text))
}

// checkUnique fails if a resource is given twice.
func checkUnique(all []declared) error {
	first := map[string]string{}
	for _, r := range all {
		key := strings.ToLower(r.FullName())
		if position, seen := first[key]; seen {
			return fmt.Errorf("%s: %s is already defined at %s", r.Position, r.FullName(), position)
		}
		first[key] = r.Position
	}
	return nil
}

func (r *declared) setFields(tree any) error {
	fields, ok := tree.(map[string]any)
	if !ok {
		return errors.New("a resource must be an object with the fields kind, name and value")
	}
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if repeatsValue := key == "payload" && isUnmarkedPayload(fields); repeatsValue {
			continue
		}
		if err := r.setField(key, fields[key]); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	switch {
	case fields["annotations"] != nil && (fields["name"] != nil || fields["labels"] != nil):
		return errors.New("annotations cannot be used together with name or labels")
	case r.Kind == "":
		return errors.New("kind is missing")
	case r.Annotations.Name == "":
		return errors.New("name is missing")
	case r.Payload == nil:
		return errors.New("value is missing; use {} for an empty value")
	}
	return nil
}

// isUnmarkedPayload reports whether the fields are what inspect prints for JSON without a type URL: the value, and the same in base64.
func isUnmarkedPayload(fields map[string]any) bool {
	payload, _ := fields["payload"].(map[string]any)
	_, hasValue := fields["value"]
	return hasValue && len(payload) == 1 && payload["value"] != nil
}

func (r *declared) setField(key string, value any) (err error) {
	switch key {
	case "kind":
		r.Kind, err = textOf(value)
	case "name":
		r.Annotations.Name, err = textOf(value)
	case "labels":
		r.Annotations.Labels, err = labelsOf(value)
	case "ttl":
		r.TTL, err = ttlOf(value)
	case "value":
		r.Payload = jsonvalue.Wrap(jsonvalue.Encode(value))
	case "status":
		r.Status = jsonvalue.Wrap(jsonvalue.Encode(value))
	case "owner":
		r.Owner, r.hasOwner = "", true
		if value != nil {
			r.Owner, err = textOf(value)
		}
	case "finalizers":
		r.Finalizers, err = finalizersOf(value)
		r.hasFinalizers = true
	case "annotations": // this field and those of the next cases are in the output of inspect
		err = r.setAnnotations(value)
		r.isInspected = true
	case "id":
		r.id, _ = value.(string)
		r.isInspected = true
	case "meta":
		err = r.setMeta(value)
		r.isInspected = true
	case "sessionId":
		r.hasSession = value != nil && value != ""
		r.isInspected = true
	case "deletedAt":
		r.isInspected = true
	default:
		known := []string{"kind", "name", "labels", "ttl", "owner", "finalizers", "value", "status"}
		return fmt.Errorf("unknown field; %s", cmp.Or(display.DidYouMean(key, known), "the valid fields are "+strings.Join(known, ", ")))
	}
	return err
}

func (r *declared) setAnnotations(value any) error {
	fields, ok := value.(map[string]any)
	if !ok {
		return errors.New("must be an object with a name and labels")
	}
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if key != "name" && key != "labels" {
			return fmt.Errorf("%s: only name and labels can be applied", key)
		}
		if err := r.setField(key, fields[key]); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	return nil
}

// textOf returns a single value as text, since users do not quote names and labels such as 42 or true.
func textOf(value any) (string, error) {
	switch v := value.(type) {
	case nil:
		return "", errors.New("is null; put it in quotes if it is a string")
	case string, json.Number, bool:
		return fmt.Sprint(v), nil
	}
	return "", errors.New("must be a string")
}

func labelsOf(value any) (map[string]string, error) {
	given, ok := value.(map[string]any)
	if !ok && value != nil {
		return nil, errors.New("must be an object, such as {tier: front}")
	}
	labels := make(map[string]string, len(given))
	for _, key := range slices.Sorted(maps.Keys(given)) {
		var err error
		if labels[key], err = textOf(given[key]); err != nil {
			return nil, fmt.Errorf("%s: %w", key, err)
		}
	}
	return labels, nil
}

func finalizersOf(value any) (names []string, _ error) {
	errNoList := errors.New("must be a list of names, such as [cloud]")
	given, ok := value.([]any)
	if !ok && value != nil {
		return nil, errNoList
	}

	for _, element := range given {
		name, err := textOf(element)
		if err != nil {
			return nil, errNoList
		}
		names = append(names, name)
	}
	return names, nil
}

// setMeta takes the numbers that protect newer changes, and ignores the rest of the field meta.
func (r *declared) setMeta(meta any) (err error) {
	version, _ := memberOf(meta, "version")
	if r.version, err = countIn(version, "index"); err != nil {
		return fmt.Errorf("version: %w", err)
	}
	updatedAt, _ := memberOf(meta, "updatedAt")
	r.updatedAt, _ = time.Parse(time.RFC3339, fmt.Sprint(updatedAt)) // without it, the file counts as old
	r.generation, err = countIn(meta, "generation")
	return err
}

// countIn returns a number in an object, or 0 if it is missing. inspect prints such numbers as strings.
func countIn(object any, key string) (uint64, error) {
	value, _ := memberOf(object, key)
	if value == nil {
		return 0, nil
	}
	count, err := strconv.ParseUint(fmt.Sprint(value), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%s: %v is not a whole number", key, value)
	}
	return count, nil
}

func ttlOf(value any) (*types.Duration, error) {
	if value == nil {
		return nil, nil
	}
	text, err := textOf(value)
	if err != nil {
		return nil, err
	}

	ttl, err := duration.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%q is not a duration with a unit, such as 90s, 12h or 7d", text)
	}
	return types.DurationProto(ttl), nil
}
