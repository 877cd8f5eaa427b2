package command

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/cmd/ctl/internal/command/contexts"
	"holdfast/internal/cli"
)

// This file finds variables that would send a command to another cluster than that of the context which the user has chosen.

// CheckNotOverridden fails if a variable would keep commands from using a context as the current one.
func (e *Env) CheckNotOverridden(c contexts.Context) error {
	variable := e.overriding(c)
	if variable == "" {
		return nil
	}
	return &cli.UsageError{Msg: fmt.Sprintf("%s names another cluster than the context %s", variable, c.Name), Hint: "unset " + variable}
}

// checkContextVariable fails if the variable with the name of a context disagrees with that of the sockets or the addresses.
func (e *Env) checkContextVariable() error {
	name, _ := e.Lookup(contextVariable)
	if name == "" {
		return nil
	}
	c, err := e.Contexts().Find(name)
	if err != nil {
		return err
	}

	variable := e.overriding(c)
	if variable == "" {
		return nil
	}
	return &cli.UsageError{
		Msg:  fmt.Sprintf("%s names another cluster than the context %s in %s", variable, name, contextVariable),
		Hint: "unset one of them, or pass --context, --socket or --addr",
	}
}

// overriding returns the variable that names other managers than those of a context, or "".
func (e *Env) overriding(c contexts.Context) string {
	managers := c.Addrs
	if c.Name == contexts.Local {
		managers = e.defaultSockets()
	}
	isOtherSocket := func(socket string) bool { return !slices.Contains(managers, socket) }
	isOtherAddr := func(addr string) bool { return !slices.Contains(managers, withPort(addr)) }

	sockets, _ := e.Lookup(socketVariable)
	addrs, _ := e.Lookup(addrVariable)
	name, _ := e.Lookup(contextVariable)
	switch {
	case sockets != "" && slices.ContainsFunc(strings.Split(sockets, ","), isOtherSocket):
		return socketVariable
	case addrs != "" && slices.ContainsFunc(strings.Split(addrs, ","), isOtherAddr):
		return addrVariable
	case name != "" && name != c.Name:
		return contextVariable
	}
	return ""
}
