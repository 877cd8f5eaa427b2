package compose

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/api"
)

// This file converts the keys that docker stack deploy does not apply, although the spec of a service can express them.

// containerOptionsKey is a top-level switch, which turns these keys off if it is false. docker ignores keys that begin with x-.
const containerOptionsKey = "x-holdfast-container-options"

// containerOptions returns the keys of a service that the switch turns off.
func containerOptions() []string { return []string{"group_add", "security_opt", "shm_size", "tmpfs"} }

// pruneUnsupported removes and reports all keys that have no effect. It fails if one of them must not be ignored.
func pruneUnsupported(model map[string]any, rep *report) error {
	var f firstError
	checkRefused(&f, model)

	if value := (extension{&f, containerOptionsKey, model[containerOptionsKey]}); value.text() != "" && !value.boolean() {
		dropContainerOptions(model, rep)
	}
	supportedKeys().prune(model, "", rep.ignored)
	return f.err
}

func dropContainerOptions(model map[string]any, rep *report) {
	for name, service := range mappings(model, "services") {
		for _, key := range containerOptions() {
			if _, isSet := service[key]; isSet {
				delete(service, key)
				rep.ignoredBecause("services."+name+"."+key, containerOptionsKey+" is false")
			}
		}
	}
}

// applyContainerOptions adds the options to a container that has its other mounts and privileges.
func (c *converter) applyContainerOptions(f *firstError, at string, s types.ServiceConfig, spec *api.ContainerSpec) {
	spec.Groups = s.GroupAdd

	spec.Privileges = c.withSecurityOptions(f, at, s.SecurityOpt, spec.Privileges)

	var tmpfs []*api.Mount
	for i, entry := range s.Tmpfs {
		at := fmt.Sprintf("%s.tmpfs[%d]", at, i)
		if m := c.tmpfsMount(extension{f, at, entry}); c.checkTargetIsFree(at, m.Target, spec.Mounts) {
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

// tmpfsMount converts an entry of the form PATH[:OPTION,…].
func (c *converter) tmpfsMount(entry extension) *api.Mount {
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
		case "uid", "gid", "suid", "dev", "noatime", "relatime": // without them, the container can only do less
			c.report.ignored(entry.path + "." + name)
		default:
			entry.fail("services do not support the option %q: use size, mode, ro, rw, exec, noexec, nosuid or nodev", name)
		}
	}

	if options.Size() > 0 {
		m.TmpfsOptions = options
	}
	return m
}
