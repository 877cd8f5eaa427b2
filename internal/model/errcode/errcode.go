// Package errcode lists the errors that programs must be able to tell apart, such as those for which Docker has words of its own. Each has
// a code and arguments, which cross gRPC with the error. Holdfast's message is made from them here, and Docker's in
// internal/manager/docker/dockerview. So either can be reworded without a change to the other.
//
//	return errcode.MountedTwice.At(path+".target", m.Target)
//
// A code and the order of its arguments never change once they are released. Other errors need no code: make them with package errkind.
package errcode

import (
	"fmt"
	"strconv"
	"strings"

	"holdfast/errkind"
)

// Code identifies an error.
type Code string

// New returns the error with some arguments, which are formatted as by fmt.Sprint.
func (c Code) New(args ...any) *errkind.Error {
	texts := make([]string, len(args))
	for i, arg := range args {
		texts[i] = fmt.Sprint(arg)
	}
	kind, message := c.definition()
	return errkind.New(kind, "%s", Expand(message, texts)).WithCode(string(c), texts...)
}

// At returns the error for the field at path.
func (c Code) At(path string, args ...any) *errkind.Error {
	e := c.New(args...)
	e.Field = path
	return e
}

// Expand replaces {1} in a text with the first argument, {1q} with that argument in quotes, and so on. more has other pairs of a
// placeholder and its value. It makes one pass, so a placeholder in a value stays as it is.
func Expand(text string, args []string, more ...string) string {
	if !strings.Contains(text, "{") {
		return text
	}
	for i, arg := range args {
		more = append(more, fmt.Sprintf("{%d}", i+1), arg, fmt.Sprintf("{%dq}", i+1), strconv.Quote(arg))
	}
	return strings.NewReplacer(more...).Replace(text)
}
