package service

import (
	"errors"
	"fmt"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/duration"
	"holdfast/internal/model/orchestration/servicelabel"
)

// edit changes a spec. It may be called several times, with a new spec each time.
type edit func(*api.ServiceSpec) error

// edits are the flags of create or update, each with the edit that it makes if it is given.
type edits struct {
	fs    *pflag.FlagSet
	flags []flagEdit
}

type flagEdit struct {
	name string
	edit edit
}

// add registers the edit of a flag. Edits are applied in this order, not in that of the command line.
func (e *edits) add(name string, edit edit) { e.flags = append(e.flags, flagEdit{name, edit}) }

// check returns an error for a flag with an invalid value. It does not need the cluster.
func (e *edits) check() error {
	err := e.apply(&api.ServiceSpec{})
	if _, ok := errors.AsType[*cli.UsageError](err); ok {
		return err
	}
	return nil // other errors depend on the spec, and this one is empty
}

// apply applies the edits of all given flags. An invalid value is a usage error. An edit that the spec does not allow
// returns an errkind.Error, which is passed on.
func (e *edits) apply(spec *api.ServiceSpec) error {
	old := spec.Copy()
	for _, f := range e.flags {
		if !e.fs.Changed(f.name) {
			continue
		}
		err := f.edit(spec)
		if _, ok := errors.AsType[*errkind.Error](err); ok {
			return err
		}
		if err != nil {
			return cli.Usagef("--%s: %v", f.name, err)
		}
	}
	if err := servicelabel.CheckFlags(old, spec, e.fs.Changed); err != nil {
		return errkind.New(errkind.Invalid, "%v", err).On("service", spec.Annotations.Name)
	}
	return nil
}

// any reports whether any of the flags was given.
func (e *edits) any() bool { return e.anyBut("") }

// anyBut reports whether a flag with another name was given.
func (e *edits) anyBut(name string) bool {
	for _, f := range e.flags {
		if f.name != name && e.fs.Changed(f.name) {
			return true
		}
	}
	return false
}

func (e *edits) text(name, short, usage string, set func(*api.ServiceSpec, string) error) {
	v := e.fs.StringP(name, short, "", usage)
	e.add(name, func(s *api.ServiceSpec) error { return set(s, *v) })
}

func (e *edits) list(name, short, usage string, set func(*api.ServiceSpec, []string) error) {
	v := e.fs.StringArrayP(name, short, nil, usage)
	e.add(name, func(s *api.ServiceSpec) error { return set(s, *v) })
}

func (e *edits) uint(name, usage string, set func(*api.ServiceSpec, uint64) error) {
	v := e.fs.Uint64(name, 0, usage)
	e.add(name, func(s *api.ServiceSpec) error { return set(s, *v) })
}

func (e *edits) bool(name, short, usage string, set func(*api.ServiceSpec, bool)) {
	v := e.fs.BoolP(name, short, false, usage)
	e.add(name, func(s *api.ServiceSpec) error {
		set(s, *v)
		return nil
	})
}

func (e *edits) between(name, usage string, least, most int64, set func(*api.ServiceSpec, int64)) {
	v := e.fs.Int64(name, 0, fmt.Sprintf("%s, from %d to %d", usage, least, most))
	e.add(name, func(s *api.ServiceSpec) error {
		if *v < least || *v > most {
			return fmt.Errorf("%d is not between %d and %d", *v, least, most)
		}
		set(s, *v)
		return nil
	})
}

func (e *edits) duration(name, usage string, set func(*api.ServiceSpec, *types.Duration)) {
	v := duration.Flag(e.fs, name, 0, usage)
	e.add(name, func(s *api.ServiceSpec) error {
		set(s, protoDuration(*v))
		return nil
	})
}

func (e *edits) choice(name, usage string, choices []string, set func(*api.ServiceSpec, int)) {
	e.text(name, "", fmt.Sprintf("%s: %s", usage, list(choices)), func(s *api.ServiceSpec, v string) error {
		n, err := values.ParseChoice(v, choices...)
		if err == nil {
			set(s, n)
		}
		return err
	})
}

// list joins the choices for help.
func list(choices []string) string {
	text := choices[0]
	for _, c := range choices[1:] {
		text += "|" + c
	}
	return text
}

func protoDuration(d time.Duration) *types.Duration { return types.DurationProto(d) }

// container returns the container of a spec, and adds one if there is none.
func container(s *api.ServiceSpec) *api.ContainerSpec {
	if c := s.Task.GetContainer(); c != nil {
		return c
	}
	c := &api.ContainerSpec{}
	s.Task.Runtime = &api.TaskSpec_Container{Container: c}
	return c
}

// ensure returns *p, and allocates it if it is nil.
func ensure[T any](p **T) *T {
	if *p == nil {
		*p = new(T)
	}
	return *p
}
