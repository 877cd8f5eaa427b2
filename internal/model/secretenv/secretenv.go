// Package secretenv gives containers secrets as environment variables.
//
//	DB_PASSWORD={{secret "db-password"}}
//	DB_URL=postgres://app:{{secret "db-password"}}@db/app
//
// The argument is the target of one of the container's secrets. Specs and tasks are stored with this template, which Docker's clients pass
// on like any other variable. Only the dispatcher puts the value in, in the copy of a task that it sends to an engine.
//
// Such a variable may have no other action than a quoted string. An engine quotes the whole variable in the task's status if one of its
// actions fails.
package secretenv

import (
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
)

// Entry returns the entry of ContainerSpec.Env that gives a variable the value of the secret with a target.
func Entry(name, target string) string { return name + "={{secret " + strconv.Quote(target) + "}}" }

// Variable is an entry of ContainerSpec.Env that uses secrets.
type Variable struct {
	Index int // in ContainerSpec.Env
	Name  string
	parts []part
}

// part is either text, or the target of a secret.
type part struct {
	text     string
	isSecret bool
}

// Of returns the variables of a container that use secrets. c may be nil.
func Of(c *api.ContainerSpec) (all []Variable) {
	for i, entry := range c.GetEnv() {
		name, value, _ := strings.Cut(entry, "=")
		if !strings.Contains(value, "{{") || !strings.Contains(value, "secret") {
			continue
		}

		if parts := split(value); usesSecret(parts) {
			all = append(all, Variable{Index: i, Name: name, parts: parts})
		}
	}
	return all
}

func usesSecret(parts []part) bool {
	return slices.ContainsFunc(parts, func(p part) bool { return p.isSecret })
}

// split returns the parts of a template, or nil if it has an action that is neither a secret nor a quoted string.
func split(template string) (parts []part) {
	const spaces = " \t\r\n"
	for {
		text, rest, hasAction := strings.Cut(template, "{{")
		parts = append(parts, part{text: text})
		if !hasAction {
			return parts
		}

		rest, isSecret := strings.CutPrefix(strings.TrimLeft(rest, spaces), "secret ")
		rest = strings.TrimLeft(rest, spaces)
		quoted, err := strconv.QuotedPrefix(rest)
		if err != nil || quoted[0] == '\'' { // a character is a number in a template
			return nil
		}

		rest, isClosed := strings.CutPrefix(strings.TrimLeft(rest[len(quoted):], spaces), "}}")
		if !isClosed {
			return nil
		}
		argument, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
		parts, template = append(parts, part{text: argument, isSecret: isSecret}), rest
	}
}

// OnlyTarget returns the target of the secret that is the variable's whole value, or "".
func (v Variable) OnlyTarget() string {
	used := slices.DeleteFunc(slices.Clone(v.parts), func(p part) bool { return p == part{} })
	if len(used) != 1 {
		return ""
	}
	return used[0].text
}

// Users returns the sorted names of the services whose specs have such variables.
func Users(services []*api.Service) (names []string) {
	for _, s := range services {
		if len(Of(s.Spec.Task.GetContainer())) > 0 {
			names = append(names, s.Spec.Annotations.Name)
		}
	}
	slices.Sort(names)
	return names
}
