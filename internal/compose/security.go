package compose

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/internal/host/textfile"
)

// withSecurityOptions adds the entries of security_opt to the privileges of a container, which may be nil.
func (c *converter) withSecurityOptions(f *firstError, at string, options []string, given *api.Privileges) *api.Privileges {
	p := cmp.Or(given, &api.Privileges{})
	for i, option := range options {
		name, value := option, ""
		if end := strings.IndexAny(option, ":="); end >= 0 { // Docker accepts both
			name, value = option[:end], option[end+1:]
		}

		switch entry := (extension{f, fmt.Sprintf("%s.security_opt[%d]", at, i), value}); name {
		case "no-new-privileges":
			p.NoNewPrivileges = value == "" || entry.boolean()
		case "apparmor":
			p.Apparmor = appArmor(entry)
		case "label":
			p.SelinuxContext = withSELinuxLabel(entry, p.SelinuxContext)
		case "seccomp":
			if value != "unconfined" && value != "builtin" {
				entry.value = under(c.project.WorkingDir, value)
				options[i] = "seccomp=" + entry.text() // the effective file has absolute paths
			}
			p.Seccomp = seccomp(entry)
		default: // the others only lift restrictions
			c.report.ignored(entry.path)
		}
	}

	if p.Size() == 0 {
		return nil
	}
	return p
}

func appArmor(profile extension) *api.Privileges_AppArmorOpts {
	switch profile.text() {
	case "unconfined":
		return &api.Privileges_AppArmorOpts{Mode: api.Privileges_AppArmorOpts_DISABLED}
	case "docker-default":
	default:
		profile.fail("a task cannot have a named AppArmor profile; remove the entry to run with Docker's default profile")
	}
	return nil
}

// withSELinuxLabel adds a label of the form disable or FIELD:VALUE to a context, which may be nil.
func withSELinuxLabel(label extension, given *api.Privileges_SELinuxContext) *api.Privileges_SELinuxContext {
	context := cmp.Or(given, &api.Privileges_SELinuxContext{})
	fields := map[string]*string{"user": &context.User, "role": &context.Role, "type": &context.Type, "level": &context.Level}

	switch name, value, _ := strings.Cut(label.text(), ":"); {
	case name == "disable":
		context.Disable = true
	case fields[name] != nil && value != "":
		*fields[name] = value
	default:
		label.fail("a label must be disable, or begin with user:, role:, type: or level:")
	}
	return context
}

// seccomp converts the name of a built-in profile, or the path of a file.
func seccomp(profile extension) *api.Privileges_SeccompOpts {
	switch profile.text() {
	case "unconfined":
		return &api.Privileges_SeccompOpts{Mode: api.Privileges_SeccompOpts_UNCONFINED}
	case "builtin":
		return nil
	}

	// Each task carries the profile, so it loses its white space.
	var compact bytes.Buffer
	text, err := textfile.Read(profile.text())
	if err != nil {
		profile.fail("cannot read the seccomp profile: %v", err)
	} else if json.Compact(&compact, []byte(text)) != nil {
		profile.fail("the seccomp profile %s is not JSON", profile.text())
	}
	return &api.Privileges_SeccompOpts{Mode: api.Privileges_SeccompOpts_CUSTOM, Profile: compact.Bytes()}
}
