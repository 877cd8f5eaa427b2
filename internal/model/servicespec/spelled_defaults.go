package servicespec

import (
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// withoutDefaults returns the meaning of a task's spec, without the values that only spell out a default. A default that an image or an
// engine can override, such as the stop signal or the log driver, is a choice, and stays.
//
// This is not a part of meaning, because digests of that are stored.
func withoutDefaults(spec *api.TaskSpec) *api.TaskSpec {
	s := spec.Copy()
	if r := s.Restart; r != nil && r.Delay.Equal(types.DurationProto(DefaultRestartDelay)) {
		r.Delay = nil
	}
	if r := s.Resources; r != nil && r.MemorySwappiness.GetValue() < 0 {
		r.MemorySwappiness = nil
	}
	if c := s.GetContainer(); c != nil {
		dropContainerDefaults(c)
	}
	s = meaning(s)
	if c := s.GetContainer(); c != nil { // only now has it lost its times of 0
		c.Healthcheck = unlessEmpty(c.Healthcheck)
	}
	return s
}

func dropContainerDefaults(c *api.ContainerSpec) {
	if c.StopGracePeriod.Equal(types.DurationProto(defaultStopGrace)) {
		c.StopGracePeriod = nil
	}
	c.PidsLimit = max(c.PidsLimit, 0) // engines ignore -1
	if p := c.Privileges; p != nil {
		p.Seccomp, p.Apparmor = unlessEmpty(p.Seccomp), unlessEmpty(p.Apparmor)
		p.SelinuxContext, p.CredentialSpec = unlessEmpty(p.SelinuxContext), unlessEmpty(p.CredentialSpec)
	}
	for _, m := range c.Mounts {
		if d := m.GetVolumeOptions().GetDriverConfig(); d.GetName() == DefaultVolumeDriver {
			d.Name = ""
		}
	}
	for _, r := range c.Secrets {
		dropDirectory(r.GetFile(), "/run/secrets/")
	}
	for _, r := range c.Configs {
		dropDirectory(r.GetFile(), "/")
	}
}

// dropDirectory makes the name of a file relative to the directory in which engines put such files by default. f may be nil.
func dropDirectory(f *api.FileTarget, directory string) {
	if name, isBelow := strings.CutPrefix(f.GetName(), directory); isBelow && !strings.HasPrefix(name, "/") {
		f.Name = name
	}
}
