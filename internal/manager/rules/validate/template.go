package validate

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/secretenv"
)

// This file checks the Go templates in the spec of a service, such as {{.Task.Slot}} in a hostname.
//
// Engines expand them. A manager expands them beforehand with sample values, so that a mistake is refused and does not fail every task. The
// work that a template may cause is bounded.

// maxTemplate is the maximum size of a template.
const maxTemplate = 64 << 10

// templateContext holds the values that templates can use, as in SwarmKit.
type templateContext struct {
	Service struct {
		ID, Name string
		Labels   map[string]string
	}
	Node struct {
		ID, Hostname string
		Platform     struct{ Architecture, OS string }
	}
	Task struct{ ID, Name, Slot string }
}

// Templates refuses templates that a worker could not expand, by expanding them for a made-up task. The container
// must have passed checkContainer. It is nil for other runtimes.
func Templates(at string, service *api.Annotations, c *api.ContainerSpec) error {
	if err := secretenv.CheckNames(c); err != nil {
		return errkind.Within(err, at)
	}

	x := expansion{at: at, service: service}
	x.expand(c.GetHostname(), "hostname")

	hasSecret := map[int]bool{} // an engine gets these variables as text
	for _, v := range secretenv.Of(c) {
		hasSecret[v.Index] = true
	}
	for i, env := range c.GetEnv() {
		if _, value, _ := strings.Cut(env, "="); !hasSecret[i] {
			x.expand(value, "env[%d]", i)
		}
	}

	mounts := slices.Clone(c.GetMounts())
	for i, m := range mounts {
		x.expand(m.Source, "mounts[%d].source", i)
		mounts[i] = m.Copy()
		mounts[i].Target = x.expand(m.Target, "mounts[%d].target", i)
		labels, options := m.VolumeOptions.GetLabels(), m.VolumeOptions.GetDriverConfig().GetOptions()
		for _, key := range slices.Sorted(maps.Keys(labels)) {
			x.expand(labels[key], "mounts[%d].volume_options.labels[%q]", i, key)
		}
		for _, key := range slices.Sorted(maps.Keys(options)) {
			x.expand(options[key], "mounts[%d].volume_options.driver_config.options[%q]", i, key)
		}
	}
	if x.err != nil {
		return x.err
	}
	return errkind.Within(Mounts("mounts", mounts), at) // expanded targets may be equal
}

// expansion expands the templates of one service and keeps the first error.
type expansion struct {
	at      string
	service *api.Annotations
	context *templateContext // nil until the first template; most services have none
	budget  *templateBudget
	err     error
}

// begin makes up the task.
func (x *expansion) begin() {
	x.context, x.budget = &templateContext{}, new(templateBudget(maxTemplateWork))
	c, anyID := x.context, strings.Repeat("0", 25)
	c.Service.ID, c.Service.Name, c.Service.Labels = anyID, x.service.Name, x.service.Labels
	c.Node.ID, c.Node.Hostname = anyID, "hostname"
	c.Node.Platform.Architecture, c.Node.Platform.OS = "x86_64", "linux"
	c.Task.ID, c.Task.Name, c.Task.Slot = anyID, x.service.Name+".1."+anyID, "1"
}

// misusedSecret is the error of a template that has a secret where the dispatcher would not expand it.
const misusedSecret = `function "secret" not defined`

// expand returns the text of a field, expanded for the made-up task.
func (x *expansion) expand(text, field string, args ...any) string {
	if x.err != nil || !strings.Contains(text, "{{") {
		return text
	}
	at := x.at + "." + fmt.Sprintf(field, args...)
	if len(text) > maxTemplate {
		x.err = templateLimit(at, fmt.Sprintf("%d bytes", maxTemplate), "the template has %d bytes", len(text))
		return text
	}
	if x.context == nil {
		x.begin()
	}
	expanded, err := x.budget.execute(text, x.context)
	switch {
	case errors.Is(err, errTemplateWork):
		x.err = templateLimit(at, fmt.Sprint(maxTemplateWork), "%v", errTemplateWork)
	case err != nil && strings.HasPrefix(field, "env") && strings.Contains(err.Error(), misusedSecret):
		x.err = errcode.InvalidTemplate.At(at, misusedSecret).
			WithHint(`a variable with a secret may have text beside {{secret "TARGET"}}, but no other action`)
	case err != nil:
		why := strings.TrimLeft(strings.TrimPrefix(err.Error(), "template:"), " :")
		why = strings.ReplaceAll(why, `executing "" `, "")
		why, _, _ = strings.Cut(strings.Join(strings.Fields(why), " "), " in type ")
		x.err = errcode.InvalidTemplate.At(at, fmt.Sprintf("%.200s", why)).
			WithHint(`it can use .Service.ID, .Service.Name, .Service.Labels, .Node.ID, .Node.Hostname, ` +
				`.Node.Platform.OS, .Node.Platform.Architecture, .Task.ID, .Task.Name, .Task.Slot and join; ` +
				`a literal {{ is written {{"{{"}}`)
	}
	return expanded
}

func templateLimit(at, most, format string, args ...any) error {
	return &errkind.Error{
		Kind: errkind.Limit, Field: at, Max: most, Msg: fmt.Sprintf(format, args...),
		Hint: "use less text, fewer loops or smaller widths in the templates",
	}
}
