package schema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
	"golang.org/x/text/language"
	"golang.org/x/text/message"

	"holdfast/errkind"
)

// unusable returns the error for a schema that does not compile.
func unusable(err error) error {
	if other, ok := errors.AsType[*jsonschema.LoadURLError](err); ok {
		return errkind.New(errkind.Invalid, "refers to another document: %.200q", strings.TrimPrefix(other.URL, "holdfast:///")).
			WithHint("managers fetch nothing; copy that schema into $defs")
	}
	if invalid, ok := errors.AsType[*jsonschema.SchemaValidationError](err); ok {
		if failed, ok := errors.AsType[*jsonschema.ValidationError](invalid.Err); ok {
			first := deepestCause(slices.MinFunc(violations(failed, nil), byPlace))
			return errkind.New(errkind.Invalid, "is not a JSON Schema: at %.200q: %.200s", pointer(first.InstanceLocation), reason(first))
		}
	}
	return errkind.New(errkind.Invalid, "is not a JSON Schema: %.400s", strings.ReplaceAll(err.Error(), location, ""))
}

// describe names the first place in a value that breaks a rule, and the rule.
func describe(failed *jsonschema.ValidationError) string {
	all := violations(failed, nil)
	first := deepestCause(slices.MinFunc(all, byPlace))
	text := fmt.Sprintf("at %.200q: breaks the schema's rule %.200s: %.200s", pointer(first.InstanceLocation), rule(first), reason(first))
	if len(all) > 1 {
		text += fmt.Sprintf(" (and %d more)", len(all)-1)
	}
	return text
}

// violations appends the errors that each break a rule by themselves. The causes of other errors, such as that of anyOf, are alternatives.
func violations(e *jsonschema.ValidationError, all []*jsonschema.ValidationError) []*jsonschema.ValidationError {
	switch e.ErrorKind.(type) {
	case *kind.Schema, *kind.Group, *kind.AllOf, *kind.Reference:
		for _, cause := range e.Causes {
			all = violations(cause, all)
		}
		if len(e.Causes) > 0 {
			return all
		}
	}
	return append(all, e)
}

// deepestCause returns why the alternative of anyOf or oneOf has failed that the value most likely means. That is the one with the fewest
// violations among those that have got furthest into the value. Any other error is its own cause.
func deepestCause(e *jsonschema.ValidationError) *jsonschema.ValidationError {
	_, isAnyOf := e.ErrorKind.(*kind.AnyOf)
	_, isOneOf := e.ErrorKind.(*kind.OneOf)
	if (!isAnyOf && !isOneOf) || len(e.Causes) == 0 {
		return e
	}

	var best *jsonschema.ValidationError
	var bestRank []int
	otherTypes := &kind.Type{}
	for _, alternative := range e.Causes {
		all := violations(alternative, nil)
		cause := deepestCause(slices.MinFunc(all, byPlace))
		if mismatch, ok := cause.ErrorKind.(*kind.Type); ok && len(cause.InstanceLocation) == len(e.InstanceLocation) {
			otherTypes.Got, otherTypes.Want = mismatch.Got, append(otherTypes.Want, mismatch.Want...)
			continue
		}

		// A constant such as "type": "cat" usually selects the alternative. If the value has another constant, this alternative ranks last.
		rank := []int{1, len(cause.InstanceLocation), -len(all)}
		if slices.ContainsFunc(all, missesConstant) {
			rank[0] = 0
		}
		if slices.Compare(rank, bestRank) > 0 {
			best, bestRank = cause, rank
		}
	}

	if best == nil {
		return &jsonschema.ValidationError{SchemaURL: e.Causes[0].SchemaURL, InstanceLocation: e.InstanceLocation, ErrorKind: otherTypes}
	}
	return best
}

func missesConstant(e *jsonschema.ValidationError) bool {
	_, ok := e.ErrorKind.(*kind.Const)
	return ok
}

// byPlace makes the choice of an error independent of the order of Go's maps.
func byPlace(a, b *jsonschema.ValidationError) int {
	return cmp.Or(slices.Compare(a.InstanceLocation, b.InstanceLocation), cmp.Compare(a.SchemaURL, b.SchemaURL))
}

func rule(e *jsonschema.ValidationError) string {
	return strings.TrimPrefix(e.SchemaURL, location) + pointer(e.ErrorKind.KeywordPath())
}

func reason(e *jsonschema.ValidationError) string {
	text := e.ErrorKind.LocalizedString(message.NewPrinter(language.English))
	if path := e.ErrorKind.KeywordPath(); len(path) > 0 {
		return strings.TrimPrefix(text, path[0]+": ")
	}
	return text
}

// pointer returns a JSON pointer, as RFC 6901 defines it.
func pointer(path []string) (text string) {
	for _, token := range path {
		text += "/" + strings.ReplaceAll(strings.ReplaceAll(token, "~", "~0"), "/", "~1")
	}
	return text
}
