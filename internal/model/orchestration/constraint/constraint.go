// Package constraint parses placement constraints, and matches nodes against them.
//
//	c, err := constraint.Parse("node.labels.zone == a")
//	ok := c.Matches(constraint.Node{Node: n, Role: "worker"})
package constraint

import (
	"strings"

	"holdfast/errkind"
	"holdfast/internal/model/errcode"
)

// The characters of keys and values, as in Swarm.
const (
	letters    = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	digits     = "0123456789"
	spaces     = " \t\n\f\r"
	valueMarks = `:-_.*()?+[]\^$|/`
)

// Constraint is KEY==VALUE or KEY!=VALUE. The zero value matches no node.
type Constraint struct {
	Key, Value string
	Negated    bool
}

// Parse splits a constraint at its first operator. The error has a hint, and leaves the field to the caller.
func Parse(text string) (Constraint, *errkind.Error) {
	at := strings.Index(text, "==")
	if other := strings.Index(text, "!="); at < 0 || other >= 0 && other < at {
		at = other
	}
	if at < 0 {
		return Constraint{}, errcode.InvalidConstraint.New(text).WithHint("use KEY==VALUE or KEY!=VALUE")
	}
	c := Constraint{Key: strings.TrimSpace(text[:at]), Value: strings.TrimSpace(text[at+2:]), Negated: text[at] == '!'}
	switch {
	case !consistsOf(c.Key, letters+digits+"_-.") || !consistsOf(c.Key[:1], letters+"_"):
		return Constraint{}, errcode.ConstraintKey.New(text, c.Key).
			WithHint("start with a letter or _, then use letters, digits, _ - and .")
	case !consistsOf(c.Value, letters+digits+spaces+valueMarks):
		return Constraint{}, errcode.ConstraintValue.New(text, c.Value).
			WithHint("use letters, digits, spaces and any of %s", valueMarks)
	}
	return c, nil
}

func consistsOf(s, characters string) bool { return s != "" && strings.TrimLeft(s, characters) == "" }
