package service

import (
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command/values"
)

// process adds the flags that say how the process of a container is started.
func (e *edits) process() {
	e.text("entrypoint", "", "run this `COMMAND` instead of the image's entrypoint; it is split into words as in a shell",
		func(s *api.ServiceSpec, v string) (err error) {
			container(s).Command, err = values.SplitWords(v)
			return err
		})
	e.bool("init", "", "run an init process that forwards signals and reaps zombie processes",
		func(s *api.ServiceSpec, v bool) { container(s).Init = &types.BoolValue{Value: v} })
	e.bool("tty", "t", "allocate a pseudo-TTY", func(s *api.ServiceSpec, v bool) { container(s).Tty = v })
	e.bool("read-only", "", "make the root file system read-only", func(s *api.ServiceSpec, v bool) { container(s).ReadOnly = v })
	e.choice("isolation", "isolation on Windows", []string{"default", "process", "hyperv"},
		func(s *api.ServiceSpec, n int) { container(s).Isolation = api.ContainerSpec_Isolation(n) })
}

// memory adds the flags that say what happens when memory is short.
func (e *edits) memory() {
	e.between("oom-score-adj", "adjustment of the container's OOM killer score", -1000, 1000,
		func(s *api.ServiceSpec, n int64) { container(s).OomScoreAdj = n })
	e.between("memory-swappiness", "memory swappiness (-1 uses the node's setting)", -1, 100, func(s *api.ServiceSpec, n int64) {
		if n >= 0 {
			ensure(&s.Task.Resources).MemorySwappiness = &types.Int64Value{Value: n}
		} else if r := s.Task.Resources; r != nil {
			r.MemorySwappiness = nil
		}
	})
	e.text("memory-swap", "", "`SIZE` of the swap space of each task, with --limit-memory; -1 for no limit", func(s *api.ServiceSpec, v string) (err error) {
		size := int64(-1)
		if v != "-1" {
			size, err = values.ParseBytes(v)
		}
		ensure(&s.Task.Resources).SwapBytes = &types.Int64Value{Value: size}
		return err
	})
}

func (e *edits) logging() {
	e.text("log-driver", "", "use this log `DRIVER`; its options are replaced by those given with --log-opt",
		func(s *api.ServiceSpec, v string) error {
			if v != "" {
				s.Task.LogDriver = &api.Driver{Name: v}
			}
			return nil
		})
	options := pairs(func(s *api.ServiceSpec) *map[string]string { return &s.Task.LogDriver.Options })
	e.list("log-opt", "", "set an option of the log driver, `KEY=VALUE`; ignored if the service specifies no log driver",
		func(s *api.ServiceSpec, list []string) error {
			if s.Task.LogDriver == nil {
				return nil
			}
			return options.add(s, list)
		})
}

// Words that --cap-add and --cap-drop take beside the names of capabilities.
const (
	allCapabilities   = "ALL"
	resetCapabilities = "RESET"
)

// capabilities adds --cap-add and --cap-drop. Each of them first undoes what the other did in an earlier update. If both name a
// capability, it is added.
func (e *edits) capabilities() {
	addFlag := e.fs.StringArray("cap-add", nil, "add a Linux `CAPABILITY`, or ALL; RESET clears the list of added capabilities")
	dropFlag := e.fs.StringArray("cap-drop", nil, "drop a Linux `CAPABILITY`, or ALL; RESET clears the list of dropped capabilities")
	both := func(s *api.ServiceSpec) error {
		c, add, drop := container(s), capabilityNames(*addFlag), capabilityNames(*dropFlag)
		added, dropped := capabilityNames(c.CapabilityAdd), capabilityNames(c.CapabilityDrop)
		if slices.Contains(add, resetCapabilities) {
			added = nil
		}
		if slices.Contains(drop, resetCapabilities) {
			dropped = nil
		}
		drop = without(drop, add, self)
		c.CapabilityAdd = capabilitySet(without(added, drop, self), without(add, dropped, self))
		c.CapabilityDrop = capabilitySet(without(dropped, add, self), without(drop, added, self))
		return nil
	}
	e.add("cap-add", both)
	e.add("cap-drop", func(s *api.ServiceSpec) error {
		if e.fs.Changed("cap-add") { // its edit has done both
			return nil
		}
		return both(s)
	})
}

func capabilityNames(list []string) (names []string) {
	for _, name := range list {
		name = strings.ToUpper(strings.TrimSpace(name))
		if name != allCapabilities && name != resetCapabilities {
			name = "CAP_" + strings.TrimPrefix(name, "CAP_")
		}
		names = append(names, name)
	}
	return names
}

func capabilitySet(kept, given []string) []string {
	all := without(append(kept, given...), []string{resetCapabilities}, self)
	if slices.Contains(all, allCapabilities) {
		return []string{allCapabilities}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
