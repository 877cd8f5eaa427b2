package kinds

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/selector"
)

// ParseSelector parses a selector for objects of the kind. It fails with errkind.Invalid if the kind lacks one of its fields.
func (k *Kind) ParseSelector(text string) (selector.Selector, error) {
	s, err := selector.Parse(text)
	if err != nil {
		return s, err
	}
	err = s.Check(func(field string) bool { return k.Field(strings.TrimPrefix(field, ".")) != nil })
	if e, ok := errors.AsType[*errkind.Error](err); ok {
		e.Hint = fmt.Sprintf("the fields of %ss are %s; a key without a dot is a label", k.Noun, k.fieldNames())
	}
	s = s.Lower(selector.FieldName)              // names ignore case
	if k.Number == holdfast.Kind_KIND_RESOURCE { // a kind is the name of an extension
		s = s.Lower("." + FieldResourceKind)
	}
	return s, err
}

// fieldNames lists the fields that selectors can use.
func (k *Kind) fieldNames() string {
	fields := []string{selector.FieldVersion, selector.FieldGeneration}
	for _, f := range k.Fields {
		fields = append(fields, "."+f.Name)
	}
	slices.Sort(fields)
	return strings.Join(fields, ", ")
}

// Matches reports whether a selector from ParseSelector matches an object.
func (k *Kind) Matches(s selector.Selector, o Object) bool {
	return s.Matches(k.Labels(o), func(field string) []string {
		switch field {
		case selector.FieldName:
			return []string{strings.ToLower(k.Name(o))}
		case selector.FieldVersion:
			return []string{strconv.FormatUint(o.GetMeta().Version.Index, 10)}
		case selector.FieldGeneration:
			return []string{strconv.FormatUint(o.GetMeta().Generation, 10)}
		}
		return k.Field(strings.TrimPrefix(field, ".")).Values(o)
	})
}
