package validate

import (
	"fmt"
	"path"
	"strings"

	"github.com/distribution/reference"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
)

// Container checks a container's spec, except for references to other objects.
func Container(c *api.ContainerSpec) error {
	return First(
		func() error { return checkImage("image", c.Image) },
		func() error { return Enum("isolation", c.Isolation, api.ContainerSpec_Isolation_name) },
		func() error { return Duration("stop_grace_period", c.StopGracePeriod) },
		func() error { return Mounts("mounts", c.Mounts) },
		func() error { return checkHealth("healthcheck", c.Healthcheck) },
		func() error { return checkPrivileges("privileges", c.Privileges) },
	)
}

func checkImage(at, image string) error {
	if image == "" {
		return errcode.Empty.At(at)
	}
	if plainImage(image) {
		return nil
	}
	if _, err := reference.ParseNormalizedNamed(image); err != nil {
		return errcode.InvalidImage.At(at, image, err)
	}
	return nil
}

// plainImage reports whether an image is certainly a valid reference, such as nginx or nginx:1.29. Most are, and the parser of
// references takes much longer to find that out.
func plainImage(image string) bool {
	const most = 64 // a name of as many hexadecimal digits is an ID, and not valid; a tag may have 128 characters
	name, tag, tagged := strings.Cut(image, ":")
	isPlain := func(r rune) bool { return r >= 'a' && r <= 'z' || r >= '0' && r <= '9' }
	return name != "" && len(name) < most && !strings.ContainsFunc(name, func(r rune) bool { return !isPlain(r) }) &&
		(!tagged || tag != "" && len(tag) < most && !strings.ContainsFunc(strings.ReplaceAll(tag, ".", ""), func(r rune) bool { return !isPlain(r) }) && tag[0] != '.')
}

// Mounts checks each mount, and that no two have the same target.
func Mounts(at string, mounts []*api.Mount) error {
	seen := map[string]bool{}
	for i, m := range mounts {
		at := fmt.Sprintf("%s[%d]", at, i)
		if err := checkMount(at, m); err != nil {
			return err
		}
		target := path.Clean(m.Target)
		if seen[target] {
			return errcode.MountedTwice.At(at+".target", m.Target)
		}
		seen[target] = true
	}
	return nil
}

func checkMount(at string, m *api.Mount) error {
	if m.GetTarget() == "" {
		return errcode.Empty.At(at + ".target")
	}
	if err := Enum(at+".type", m.Type, api.Mount_Type_name); err != nil {
		return err
	}
	if err := Enum(at+".consistency", m.Consistency, api.Mount_Consistency_name); err != nil {
		return err
	}
	if o := m.BindOptions; o != nil {
		if err := Enum(at+".bind_options.propagation", o.Propagation, api.Mount_BindOptions_Propagation_name); err != nil {
			return err
		}
	}
	switch m.Type {
	case api.Mount_BIND, api.Mount_NPIPE, api.Mount_CLUSTER:
		if m.Source == "" {
			return errcode.Empty.At(at+".source").WithHint("a %s mount needs a source", m.Type)
		}
	case api.Mount_TMPFS:
		if m.Source != "" {
			return errkind.Field(at+".source", "must be empty for a tmpfs mount")
		}
		if n := m.TmpfsOptions.GetSizeBytes(); n < 0 {
			return errcode.Negative.At(at+".tmpfs_options.size_bytes", n)
		}
	case api.Mount_VOLUME: // an empty source makes an anonymous volume
	}
	return nil
}

func checkHealth(at string, h *api.HealthConfig) error {
	if h == nil {
		return nil
	}
	if h.Retries < 0 {
		return errcode.Negative.At(at+".retries", h.Retries)
	}
	return First(
		func() error { return checkProbeTime(at+".interval", h.Interval) },
		func() error { return checkProbeTime(at+".timeout", h.Timeout) },
		func() error { return checkProbeTime(at+".start_period", h.StartPeriod) },
		func() error { return checkProbeTime(at+".start_interval", h.StartInterval) },
	)
}

func checkPrivileges(at string, p *api.Privileges) error {
	if p == nil {
		return nil
	}
	if s := p.Seccomp; s != nil {
		if err := Enum(at+".seccomp.mode", s.Mode, api.Privileges_SeccompOpts_SeccompMode_name); err != nil {
			return err
		}
	}
	if a := p.Apparmor; a != nil {
		return Enum(at+".apparmor.mode", a.Mode, api.Privileges_AppArmorOpts_AppArmorMode_name)
	}
	return nil
}
