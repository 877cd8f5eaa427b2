package resource

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/wire/jsonvalue"
)

// goal is the conditions that a resource must meet at the same time. A goal without conditions is its deletion.
type goal []condition

// condition is FIELD=VALUE.
type condition struct{ field, want string }

func parseGoal(given []string) (g goal, _ error) {
	const hint = "write --for status.phase=Ready, or --for delete"
	switch {
	case len(given) == 0:
		return nil, &cli.UsageError{Msg: "--for is required", Hint: hint}
	case slices.Contains(given, "delete") && len(given) > 1:
		return nil, cli.Usagef("--for delete cannot be used together with other conditions")
	case given[0] == "delete":
		return nil, nil
	}

	for _, text := range given {
		field, want, hasValue := strings.Cut(strings.TrimPrefix(text, "."), "=")
		path := strings.Split(field, ".")
		isField := path[0] == "value" || path[0] == "status" || (path[0] == "labels" && len(path) > 1)
		isOtherOperator := strings.HasPrefix(want, "=") || strings.ContainsAny(field, "!<>[")
		if !hasValue || !isField || isOtherOperator || slices.Contains(path, "") {
			message := fmt.Sprintf("--for: %q is not FIELD=VALUE with a field below value, status or labels", text)
			return nil, &cli.UsageError{Msg: message, Hint: hint}
		}
		g = append(g, condition{field, want})
	}
	return g, nil
}

func (g goal) isDeletion() bool { return len(g) == 0 }

func (g goal) String() string {
	texts := make([]string, len(g))
	for i, c := range g {
		texts[i] = c.field + "=" + c.want
	}
	return display.And(texts)
}

// unmet describes the first field that does not have its value, or returns "" if all do.
func (g goal) unmet(r *api.Resource) string {
	for _, c := range g {
		value, exists := c.lookUp(r)
		switch {
		case !exists:
			return c.field + " is not set"
		case !c.accepts(value):
			return c.field + " is " + cli.Cut(string(jsonvalue.Encode(value)), valueWidth)
		}
	}
	return ""
}

func (c condition) lookUp(r *api.Resource) (value any, exists bool) {
	if key, isLabel := strings.CutPrefix(c.field, "labels."); isLabel { // the key of a label can have dots
		value, exists = r.Annotations.Labels[key]
		return value, exists
	}

	path, stored := strings.Split(c.field, "."), r.Payload
	if path[0] == "status" {
		stored = r.Status
	}
	data, isJSON := jsonIn(stored)
	value, err := jsonvalue.Decode(data)
	exists = stored != nil && isJSON && err == nil

	for _, step := range path[1:] {
		if !exists {
			break
		}
		value, exists = memberOf(value, step)
	}
	return value, exists
}

// memberOf returns a field of an object, or an element of a list.
func memberOf(parent any, step string) (member any, exists bool) {
	switch v := parent.(type) {
	case map[string]any:
		member, exists = v[step]
	case []any:
		i, err := strconv.Atoi(step)
		if err == nil && i >= 0 && i < len(v) {
			return v[i], true
		}
	}
	return member, exists
}

func (c condition) accepts(value any) bool {
	switch v := value.(type) {
	case string:
		return v == c.want
	case json.Number: // 3.0 is 3, and long integers keep their digits
		const decimal, bits = 10, 256
		got, _, errGot := big.ParseFloat(v.String(), decimal, bits, big.ToNearestEven)
		want, _, errWant := big.ParseFloat(c.want, decimal, bits, big.ToNearestEven)
		return errGot == nil && errWant == nil && got.Cmp(want) == 0
	}
	return jsonvalue.Same(jsonvalue.Wrap(jsonvalue.Encode(value)), jsonvalue.Wrap([]byte(c.want)))
}
