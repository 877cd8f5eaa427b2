package page

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/docker/go-units"
	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/terminal/display"
)

// setting is a part of a service's spec, such as its mounts.
type setting struct {
	Name   string
	Values []settingValue
}

// settingValue is one line of a setting.
type settingValue struct {
	link
	Note string
}

// readSettings returns the settings of a service.
func readSettings(ctx context.Context, q *request, s *api.Service) ([]setting, error) {
	names := map[string]string{}
	if ids := kinds.NetworksOf(&s.Spec); len(ids) > 0 { // an empty selector would select all networks
		networks, err := command.FindAs[*api.Network](ctx, q.client, kinds.Network(), holdfast.Selector{IDs: ids})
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
func settingsOf(s *api.Service, networks map[string]string) (all []setting) {
	add := func(name string, values []settingValue) {
		if len(values) > 0 {
			all = append(all, setting{name, values})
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
	add("Constraints", plain(spec.Task.Placement.GetConstraints()...))
	add("Placement", placementValues(spec.Task.Placement))
	add("Reservations", plain(resourcesText(resources.GetReservations())))
	add("Limits", plain(resourcesText(resources.GetLimits())))
	add("Ports", portValues(s))
	add("Mounts", mountValues(c.GetMounts()))
	add("Networks", networkValues(spec, networks))
	var secrets, configs []settingValue
	for _, r := range c.GetSecrets() {
		secrets = append(secrets, fileValue("secrets", r.GetSecretName(), r.GetFile().GetName()))
	}
	for _, r := range c.GetConfigs() {
		configs = append(configs, fileValue("configs", r.GetConfigName(), r.GetFile().GetName()))
	}
	add("Secrets", secrets)
	add("Configs", configs)
	return all
}

// plain returns a value for each text that is not empty.
func plain(texts ...string) (values []settingValue) {
	for _, text := range texts {
		if text != "" {
			values = append(values, settingValue{link: link{Text: text}})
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

func scheduleValues(s *api.Schedule) []settingValue {
	if s == nil {
		return nil
	}
	note := cmp.Or(s.TimeZone, "UTC") + ", on overlap: " + display.Word(s.Overlap)
	if s.Suspended {
		note += ", suspended"
	}
	return []settingValue{{link{Text: s.Cron}, note}}
}

// healthValues shows only what the spec sets. The engine takes the rest from the image.
func healthValues(h *api.HealthConfig) []settingValue {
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
			options = append(options, option.name+" "+d.String())
		}
	}
	if h.GetRetries() > 0 {
		options = append(options, "unhealthy after "+count(int(h.Retries), "failure"))
	}
	v := settingValue{Note: strings.Join(options, ", ")}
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
	return []settingValue{v}
}

// restartValues includes the defaults, because they decide what happens after a failure.
func restartValues(s *api.Service) []settingValue {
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
			options = append(options, name+" "+d.String())
		}
	}
	addDuration("delay", policy.Delay)
	addDuration("max delay", s.Spec.RestartMaxDelay)
	if policy.MaxAttempts > 0 {
		options = append(options, "max attempts "+decimal(policy.MaxAttempts))
	}
	addDuration("window", policy.Window)
	return []settingValue{{link{Text: condition}, strings.Join(options, ", ")}}
}

// portValues prefers the allocated ports, since a spec may leave the number to the managers.
func portValues(s *api.Service) (values []settingValue) {
	ports := s.Endpoint.GetPorts()
	if len(ports) == 0 {
		ports = s.Spec.Endpoint.GetPorts()
	}

	for _, p := range ports {
		published := "any free port"
		if p.PublishedPort != 0 {
			published = fmt.Sprint(p.PublishedPort)
		}
		text := fmt.Sprintf("%s → %d/%s", published, p.TargetPort, display.Word(p.Protocol))
		values = append(values, settingValue{link{Text: text}, display.Word(p.PublishMode) + " mode"})
	}
	return values
}

func placementValues(p *api.Placement) []settingValue {
	var texts []string
	for _, preference := range p.GetPreferences() {
		texts = append(texts, "spread="+preference.GetSpread().GetSpreadDescriptor())
	}
	if p.GetMaxReplicas() > 0 {
		texts = append(texts, "at most "+decimal(p.MaxReplicas)+" on each node")
	}
	return plain(texts...)
}

func resourcesText(r *api.Resources) string {
	var parts []string
	if r.GetNanoCPUs() > 0 {
		parts = append(parts, fmt.Sprintf("%g CPUs", float64(r.NanoCPUs)/nanoCPUs))
	}
	if r.GetMemoryBytes() > 0 {
		parts = append(parts, units.BytesSize(float64(r.MemoryBytes))+" of memory")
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
func mountValues(mounts []*api.Mount) (values []settingValue) {
	for _, m := range mounts {
		v := settingValue{link{Text: m.GetTarget()}, display.Word(m.GetType())}
		if m.GetSource() != "" {
			v.Text = m.Source + " → " + m.Target
		}
		if m.GetType() == api.Mount_CLUSTER {
			v.URL = address("volumes", "text", m.Source)
		}
		if driver := m.GetVolumeOptions().GetDriverConfig().GetName(); driver != "" {
			v.Note += ", driver " + driver
		}
		if size := m.GetTmpfsOptions().GetSizeBytes(); size > 0 {
			v.Note += ", " + units.BytesSize(float64(size))
		}
		if m.GetReadonly() {
			v.Note += ", read-only"
		}
		values = append(values, v)
	}
	return values
}

func networkValues(spec *api.ServiceSpec, names map[string]string) (values []settingValue) {
	attachments := spec.Task.Networks
	if len(attachments) == 0 {
		attachments = spec.Networks
	}
	for _, a := range attachments {
		v := settingValue{link: link{Text: shortID(a.GetTarget())}}
		if name, ok := names[a.GetTarget()]; ok {
			v.link = link{name, address("networks", "text", name)}
		}
		if len(a.GetAliases()) > 0 {
			v.Note = "as " + strings.Join(a.Aliases, ", ")
		}
		values = append(values, v)
	}
	return values
}

// fileValue returns the line of a secret or a config. view is the list that has it.
func fileValue(view, name, file string) settingValue {
	v := settingValue{link: link{name, address(view, "text", name)}}
	if file != "" && file != name {
		v.Note = "as " + file
	}
	return v
}
