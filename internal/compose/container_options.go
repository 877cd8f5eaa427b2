package compose

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/api"
)

// This file converts the keys that docker stack deploy does not apply, although the spec of a service can express them. A file must opt in,
// because its next deployment would otherwise change the containers. For the same reason, the switch must never cover more keys.

const (
	// containerOptionsKey is the top-level switch. docker ignores keys that begin with x-.
	containerOptionsKey = "x-holdfast-container-options"

	noNewPrivileges = "no-new-privileges"
)

// containerOptions returns the keys of a service that need the switch.
func containerOptions() []string { return []string{"group_add", "security_opt", "shm_size", "tmpfs"} }

// pruneUnsupported removes and reports all keys that have no effect. The switch stays in the model only if it is on.
func pruneUnsupported(model map[string]any, rep *report) error {
	var f firstError
	optsIn := extension{&f, containerOptionsKey, model[containerOptionsKey]}.boolean()

	supported := supportedKeys()
	if optsIn {
		supported[containerOptionsKey] = nil
		for _, key := range containerOptions() {
			supported["services"][anyKey][key] = nil
		}
	} else {
		dropContainerOptions(model, rep)
	}

	supported.prune(model, "", rep.ignored)
	return f.err
}

// dropContainerOptions removes the keys that the switch would apply, with a warning that names it.
func dropContainerOptions(model map[string]any, rep *report) {
	for name, service := range mappings(model, "services") {
		for _, key := range containerOptions() {
			value, wouldApply := service[key]
			what := "it"
			if key == "security_opt" {
				what = noNewPrivileges
				wouldApply = strings.Contains(fmt.Sprint(value), noNewPrivileges)
			}

			if wouldApply {
				delete(service, key)
				rep.ignoredWithRemedy("services."+name+"."+key, fmt.Sprintf(`to apply %s, add "%s: true" at the top level`, what, containerOptionsKey))
			}
		}
	}
}

// applyContainerOptions adds the options to a container that has its other mounts and privileges.
func (c *converter) applyContainerOptions(f *firstError, at string, s types.ServiceConfig, spec *api.ContainerSpec) {
	spec.Groups = s.GroupAdd

	if c.forbidsNewPrivileges(f, at, s.SecurityOpt) {
		spec.Privileges = cmp.Or(spec.Privileges, &api.Privileges{})
		spec.Privileges.NoNewPrivileges = true
	}

	var tmpfs []*api.Mount
	for i, entry := range s.Tmpfs {
		at := fmt.Sprintf("%s.tmpfs[%d]", at, i)
		if m := tmpfsMount(extension{f, at, entry}); c.checkTargetIsFree(at, m.Target, spec.Mounts) {
			// Override files append to the list, so the last entry for a target wins.
			tmpfs = append(slices.DeleteFunc(tmpfs, hasTarget(m.Target)), m)
		}
	}
	spec.Mounts = append(spec.Mounts, tmpfs...)

	// A spec has no field for the size, but an engine leaves out its own /dev/shm if the container mounts one.
	const shm = "/dev/shm"
	if s.ShmSize != 0 && c.checkTargetIsFree(at+".shm_size", shm, spec.Mounts) {
		options := &api.Mount_TmpfsOptions{SizeBytes: f.bytes(at+".shm_size", s.ShmSize), Mode: 0o1777}
		spec.Mounts = append(spec.Mounts, &api.Mount{Type: api.Mount_TMPFS, Target: shm, TmpfsOptions: options})
	}
}

// checkTargetIsFree reports whether no mount has a target. Otherwise it warns that the key is ignored.
func (c *converter) checkTargetIsFree(at, target string, mounts []*api.Mount) bool {
	isTaken := slices.ContainsFunc(mounts, hasTarget(target))
	if isTaken {
		c.report.ignoredBecause(at, "another mount has the same target")
	}
	return !isTaken
}

func hasTarget(target string) func(*api.Mount) bool {
	return func(m *api.Mount) bool { return path.Clean(m.Target) == path.Clean(target) }
}

// forbidsNewPrivileges reads security_opt, and reports its other entries as ignored.
func (c *converter) forbidsNewPrivileges(f *firstError, at string, options []string) (forbids bool) {
	for i, option := range options {
		at := fmt.Sprintf("%s.security_opt[%d]", at, i)
		name, value, hasValue := strings.Cut(strings.Replace(option, ":", "=", 1), "=")
		if name != noNewPrivileges {
			c.report.ignored(at)
			continue
		}
		forbids = !hasValue || extension{f, at, value}.boolean()
	}
	return forbids
}

// tmpfsMount converts an entry of the form PATH[:OPTION,…].
func tmpfsMount(entry extension) *api.Mount {
	target, list, _ := strings.Cut(entry.text(), ":")
	if !path.IsAbs(target) {
		entry.fail("must be an absolute path")
	}

	m := &api.Mount{Type: api.Mount_TMPFS, Target: target}
	options := &api.Mount_TmpfsOptions{}
	for option := range strings.SplitSeq(list, ",") {
		switch name, value, _ := strings.Cut(option, "="); name {
		case "", "defaults", "nosuid", "nodev": // engines always set these
		case "ro", "rw":
			m.Readonly = name == "ro"
		case "exec":
			options.Options = `[["exec"]]` // engines read the list as JSON
		case "noexec":
			options.Options = ""
		case "size":
			options.SizeBytes = extension{entry.errors, entry.path, value}.bytes()
		case "mode":
			mode, err := strconv.ParseUint(value, 8, 12)
			if err != nil {
				entry.fail("%q is not an octal mode such as 1777", value)
			}
			options.Mode = uint32(mode)
		default:
			entry.fail("services do not support the option %q: use size, mode, ro, rw, exec, noexec, nosuid or nodev", name)
		}
	}

	if options.Size() > 0 {
		m.TmpfsOptions = options
	}
	return m
}
