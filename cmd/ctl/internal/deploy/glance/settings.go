package glance

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
)

// Setting is a part of a service's spec, such as its mounts.
type Setting struct {
	Name   string
	Values []Value
}

// Value is one line of a setting.
type Value struct {
	Text, Note string
	// Kind and Object name the object that the line refers to, if there is one.
	Kind   *kinds.Kind
	Object string
}

// String returns the text, followed by the note in parentheses.
func (v Value) String() string {
	if v.Note == "" {
		return v.Text
	}
	return v.Text + " (" + v.Note + ")"
}

// SettingsOf returns the settings that a service has values for.
func SettingsOf(ctx context.Context, c *client.Client, s *api.Service) ([]Setting, error) {
	names := map[string]string{}
	if ids := kinds.NetworksOf(&s.Spec); len(ids) > 0 { // an empty selector would select all networks
		networks, err := command.FindAs[*api.Network](ctx, c, kinds.Network(), holdfast.Selector{IDs: ids})
		if err != nil {
			return nil, err
		}
		for _, n := range networks {
			names[n.ID] = n.Spec.Annotations.Name
		}
	}
	return settingsOf(s, names), nil
}

// settingsOf returns the settings that a service has values for. networks has the names of networks by their IDs.
func settingsOf(s *api.Service, networks map[string]string) (all []Setting) {
	add := func(name string, values []Value) {
		if len(values) > 0 {
			all = append(all, Setting{name, values})
		}
	}
	spec := &s.Spec
	c, resources := spec.Task.GetContainer(), spec.Task.Resources
	add("Schedule", scheduleValues(spec.Schedule))
	add("Entrypoint", plain(commandLine(c.GetCommand())))
	add("Arguments", plain(commandLine(c.GetArgs())))
	add("User", plain(c.GetUser()))
	add("Environment", plain(c.GetEnv()...))
	add("Health check", healthValues(c.GetHealthcheck()))
	add("Restart policy", restartValues(s))
	add("Updates", rolloutValues(servicespec.WithDefaults(s).Spec.Update))
	add("Depends on", dependencyValues(spec.DependsOn))
	add("Constraints", plain(spec.Task.Placement.GetConstraints()...))
	add("Placement", placementValues(spec.Task.Placement))
	add("Reservations", plain(resourcesText(resources.GetReservations())))
	add("Limits", plain(resourcesText(resources.GetLimits())))
	add("Ports", portValues(s))
	add("Mounts", mountValues(c.GetMounts()))
	add("Networks", networkValues(spec, networks))
	var secrets, configs []Value
	for _, r := range c.GetSecrets() {
		secrets = append(secrets, fileValue(kinds.Secret(), r.GetSecretName(), r.GetFile()))
	}
	for _, r := range c.GetConfigs() {
		configs = append(configs, fileValue(kinds.Config(), r.GetConfigName(), r.GetFile()))
	}
	add("Secrets", secrets)
	add("Configs", configs)
	return all
}

// plain returns a value for each text that is not empty.
func plain(texts ...string) (values []Value) {
	for _, text := range texts {
		if text != "" {
			values = append(values, Value{Text: text})
		}
	}
	return values
}

func commandLine(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = display.ShellWord(word)
	}
	return strings.Join(quoted, " ")
}

func scheduleValues(s *api.Schedule) []Value {
	if s == nil {
		return nil
	}
	note := cmp.Or(s.TimeZone, "UTC") + ", on overlap: " + display.Word(s.Overlap)
	if s.Suspended {
		note += ", suspended"
	}
	return []Value{{Text: s.Cron, Note: note}}
}

// healthValues shows only what the spec sets. The engine takes the rest from the image.
func healthValues(h *api.HealthConfig) []Value {
	var options []string
	for _, option := range []struct {
		name  string
		value *types.Duration
	}{
		{"every", h.GetInterval()},
		{"timeout", h.GetTimeout()},
		{"start period", h.GetStartPeriod()},
		{"start interval", h.GetStartInterval()},
	} {
		if d, err := types.DurationFromProto(option.value); err == nil && d > 0 {
			options = append(options, option.name+" "+display.Duration(d))
		}
	}
	if h.GetRetries() > 0 {
		options = append(options, "unhealthy after "+display.Count(h.Retries, "failure"))
	}
	v := Value{Note: strings.Join(options, ", ")}
	switch test := h.GetTest(); {
	case len(test) == 0 && len(options) == 0:
		return nil
	case len(test) == 0:
		v.Text = "the image's command"
	case test[0] == "NONE":
		return plain("disabled")
	case test[0] == "CMD-SHELL":
		v.Text = strings.Join(test[1:], " ")
	case test[0] == "CMD":
		v.Text = commandLine(test[1:])
	default:
		v.Text = commandLine(test)
	}
	return []Value{v}
}

// restartValues includes the defaults, because they decide what happens after a failure.
func restartValues(s *api.Service) []Value {
	policy := servicespec.WithDefaults(s).Spec.Task.Restart
	condition := "any"
	switch {
	case policy.Condition == api.RestartPolicy_NONE:
		return plain("none")
	case policy.Condition == api.RestartPolicy_ON_FAILURE, servicespec.IsJob(&s.Spec): // a job's task that completes is never restarted
		condition = "on-failure"
	}

	var options []string
	addDuration := func(name string, value *types.Duration) {
		if d, err := types.DurationFromProto(value); err == nil && d > 0 {
			options = append(options, name+" "+display.Duration(d))
		}
	}
	addDuration("delay", policy.Delay)
	addDuration("max delay", s.Spec.RestartMaxDelay)
	if policy.MaxAttempts > 0 {
		options = append(options, "max attempts "+fmt.Sprint(policy.MaxAttempts))
	}
	addDuration("window", policy.Window)
	return []Value{{Text: condition, Note: strings.Join(options, ", ")}}
}

func portValues(s *api.Service) (values []Value) {
	for _, p := range kinds.ServicePorts(s) {
		published := "any free port"
		if p.PublishedPort != 0 {
			published = fmt.Sprint(p.PublishedPort)
		}
		text := fmt.Sprintf("%s → %d/%s", published, p.TargetPort, display.Word(p.Protocol))
		values = append(values, Value{Text: text, Note: display.Word(p.PublishMode) + " mode"})
	}
	return values
}

func placementValues(p *api.Placement) []Value {
	var texts []string
	for _, preference := range p.GetPreferences() {
		texts = append(texts, "spread="+preference.GetSpread().GetSpreadDescriptor())
	}
	if p.GetMaxReplicas() > 0 {
		texts = append(texts, "at most "+fmt.Sprint(p.MaxReplicas)+" on each node")
	}
	return plain(texts...)
}

func resourcesText(r *api.Resources) string {
	var parts []string
	if r.GetNanoCPUs() > 0 {
		parts = append(parts, display.CPUs(r.NanoCPUs))
	}
	if r.GetMemoryBytes() > 0 {
		parts = append(parts, display.Size(r.MemoryBytes)+" of memory")
	}
	for _, g := range r.GetGeneric() {
		if d := g.GetDiscreteResourceSpec(); d != nil {
			parts = append(parts, fmt.Sprintf("%s=%d", d.Kind, d.Value))
		} else if n := g.GetNamedResourceSpec(); n != nil {
			parts = append(parts, n.Kind+"="+n.Value)
		}
	}
	return strings.Join(parts, ", ")
}

// mountValues leaves out the options of volume drivers, which often contain the passwords of network file systems.
func mountValues(mounts []*api.Mount) (values []Value) {
	for _, m := range mounts {
		v := Value{Text: m.GetTarget(), Note: display.Word(m.GetType())}
		if m.GetSource() != "" {
			v.Text = m.Source + " → " + m.Target
		}
		if m.GetType() == api.Mount_CLUSTER {
			v.Kind, v.Object = kinds.Volume(), m.Source
		}
		if driver := m.GetVolumeOptions().GetDriverConfig().GetName(); driver != "" {
			v.Note += ", driver " + driver
		}
		if size := m.GetTmpfsOptions().GetSizeBytes(); size > 0 {
			v.Note += ", " + display.Size(size)
		}
		if m.GetReadonly() {
			v.Note += ", read-only"
		}
		values = append(values, v)
	}
	return values
}

func networkValues(spec *api.ServiceSpec, names map[string]string) (values []Value) {
	attachments := spec.Task.Networks
	if len(attachments) == 0 {
		attachments = spec.Networks
	}
	for _, a := range attachments {
		v := Value{Text: a.GetTarget()}
		if name, ok := names[a.GetTarget()]; ok {
			v = Value{Text: name, Kind: kinds.Network(), Object: name}
		}
		if len(a.GetAliases()) > 0 {
			v.Note = "as " + strings.Join(a.Aliases, ", ")
		}
		values = append(values, v)
	}
	return values
}

// fileValue returns the line of a secret or a config. file may be nil.
func fileValue(k *kinds.Kind, name string, file *api.FileTarget) Value {
	v := Value{Text: name, Kind: k, Object: name}
	if file == nil {
		return v
	}

	v.Note = fmt.Sprintf("mode %04o", file.Mode)
	if file.Name != "" && file.Name != name {
		v.Note = "as " + file.Name + ", " + v.Note
	}
	return v
}

// rolloutValues describes how an update replaces tasks. u is nil for a job.
func rolloutValues(u *api.UpdateConfig) []Value {
	if u == nil {
		return nil
	}

	parts := []string{fmt.Sprintf("%d at a time", u.Parallelism), display.Word(u.Order)}
	if u.Parallelism == 0 {
		parts[0] = "all at once"
	}
	if u.Canary > 0 {
		parts = append(parts, "held after "+display.Count(u.Canary, "canary task"))
	}
	if d, err := types.DurationFromProto(u.Delay); err == nil && d > 0 {
		parts = append(parts, "delay "+display.Duration(d))
	}
	if d, err := types.DurationFromProto(u.Monitor); err == nil {
		parts = append(parts, "monitor "+display.Duration(d))
	}
	return plain(strings.Join(append(parts, display.Word(u.FailureAction)+" on failure"), ", "))
}

func dependencyValues(dependencies []*api.Dependency) (values []Value) {
	for _, d := range dependencies {
		v := Value{Text: d.GetService(), Note: "must be " + display.Word(d.GetCondition())}
		if d.GetOptional() {
			v.Note += ", optional"
		}
		values = append(values, v)
	}
	return values
}
