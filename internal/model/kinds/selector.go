package kinds

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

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

	// These fields have names, which ignore case. A kind is the name of an extension.
	for _, field := range []string{FieldName, FieldResourceKind, FieldOwner, "depends-on"} {
		s = s.Lower("." + field)
	}

	// The field is absent in place of false. With any other value, != would select the resources that the user means to leave out.
	isNotTrue := func(value string) bool { return value != "true" }
	if err == nil && slices.ContainsFunc(s.Values("."+FieldDeleting), isNotTrue) {
		err = errkind.New(errkind.Invalid, "the field .deleting can only have the value true").
			WithHint("to select the other resources, use .deleting!=true")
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
