package oneoff

import (
	"cmp"
	"strconv"
	"strings"
	"text/template"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/secretenv"
)

// templateValues are the values of templates in which the job must not differ from the service. An engine would use the job's name and
// slot, so "{{.Service.Name}}-{{.Task.Slot}}" would name a new, empty volume. The node and the task's ID are left to the engine.
type templateValues struct {
	Service struct {
		ID, Name string
		Labels   map[string]string
	}
	Task struct{ Slot string }
}

func newTemplateValues(serviceID string, service api.Annotations, at place) *templateValues {
	v := &templateValues{}
	v.Service.ID, v.Service.Name, v.Service.Labels = serviceID, service.Name, service.Labels

	// Engines use the node's ID as the slot of a global service.
	v.Task.Slot = cmp.Or(at.nodeID, "1")
	if at.slot != 0 {
		v.Task.Slot = strconv.FormatUint(at.slot, 10)
	}
	return v
}

// expandAll expands the fields of a container in which engines allow templates.
func (v *templateValues) expandAll(c *api.ContainerSpec) (err error) {
	expand := func(what, text string) string {
		expanded, ok := v.expand(text)
		if !ok {
			err = errkind.New(errkind.Invalid, "the template in %s mixes values of the service and of the container in one action", what).
				WithHint("use separate actions, as in {{.Service.Name}}-{{.Node.Hostname}}")
		}
		return expanded
	}

	hasSecret := map[int]bool{} // these have no other action, whatever their text looks like
	for _, v := range secretenv.Of(c) {
		hasSecret[v.Index] = true
	}
	for i, variable := range c.Env {
		if name, value, ok := strings.Cut(variable, "="); ok && !hasSecret[i] {
			c.Env[i] = name + "=" + expand("the variable "+name, value)
		}
	}

	for _, m := range c.Mounts {
		what := "the mount at " + m.Target
		m.Source, m.Target = expand(what, m.Source), expand(what, m.Target)
		for _, values := range []map[string]string{m.VolumeOptions.GetLabels(), m.VolumeOptions.GetDriverConfig().GetOptions()} {
			for key, value := range values {
				values[key] = expand(what, value)
			}
		}
	}
	return err
}

// expand returns a template that no longer depends on the service or the slot. If that is not possible, it returns the text and false.
func (v *templateValues) expand(text string) (string, bool) {
	if !dependsOnService(text) {
		return text, true
	}
	if whole, ok := v.execute(text); ok {
		return whole, true
	}

	t, err := parseTemplate(text)
	if err != nil {
		return text, false
	}
	var out strings.Builder
	for _, node := range t.Root.Nodes {
		part, ok := node.String(), true
		if dependsOnService(part) {
			part, ok = v.execute(part)
		}
		if !ok {
			return text, false
		}
		out.WriteString(part)
	}

	// The result is invalid if an action that was executed has declared a variable for one that was not.
	if _, err := parseTemplate(out.String()); err != nil {
		return text, false
	}
	return out.String(), true
}

// execute returns the result of a template, escaped so that the engine does not expand it again.
func (v *templateValues) execute(text string) (string, bool) {
	var out strings.Builder
	t, err := parseTemplate(text)
	if err != nil || t.Execute(&out, v) != nil {
		return "", false
	}
	return escape(out.String()), true
}

// escape returns a template whose result is the text.
func escape(text string) string { return strings.ReplaceAll(text, "{{", `{{"{{"}}`) }

func dependsOnService(text string) bool {
	return strings.Contains(text, "{{") && (strings.Contains(text, ".Service") || strings.Contains(text, ".Slot"))
}

func parseTemplate(text string) (*template.Template, error) {
	join := func(separator string, parts ...string) string { return strings.Join(parts, separator) }
	return template.New("").Option("missingkey=error").Funcs(template.FuncMap{"join": join}).Parse(text)
}
