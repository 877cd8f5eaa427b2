package compose

import (
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
)

// rereading is a value of a service that docker stack deploy reads differently, as ctl once did: PIN: 012345 as 5349, and a line of an
// env_file with its quotes. A running database may have been set up with that value. No message shows it, because it may be a password.
type rereading struct {
	service       string // the key in the files
	section, name string // such as environment and PIN
	before        string // the other reading
	place         string // the file and the line
	remedy        string
}

const (
	quoteRemedy = "to keep a value, write it as ctl service inspect shows it; to change it, put it in quotes"
	rawRemedy   = "to keep the values of an env_file, give it format: raw; " +
		"to change one, remove its comment, and remove its quotes or use the other kind"
)

// CheckReadings fails if a running service would get another value, although its files may not have changed. storedSpec returns the spec
// of the service with a full name, or nil.
func (r *Result) CheckReadings(storedSpec func(service string) *api.ServiceSpec) error {
	var faults, remedies []string
	for _, v := range r.rereadings {
		service := r.converter.scoped(v.service, "")
		if stored, isSet := valuesIn(storedSpec(service), v.section)[v.name]; isSet && stored == v.before {
			faults = append(faults, oneLine(fmt.Sprintf("%s of service %s (%s)", v.name, service, v.place)))
			remedies = append(remedies, v.remedy)
		}
	}
	if len(faults) == 0 {
		return nil
	}

	const format = "these values were read differently when they were deployed, and would change although the files may not have: %s"
	return errkind.New(errkind.Invalid, format, strings.Join(distinct(faults), ", ")).WithHint("%s", strings.Join(distinct(remedies), "; "))
}

// valuesIn returns the values that a section of a service's file has given a spec, which may be nil.
func valuesIn(spec *api.ServiceSpec, section string) map[string]string {
	if spec == nil {
		return nil
	}

	c := spec.Task.GetContainer()
	switch section {
	case "environment":
		values := map[string]string{}
		for _, entry := range c.GetEnv() {
			if name, value, hasValue := strings.Cut(entry, "="); hasValue {
				values[name] = value
			}
		}
		return values
	case "labels":
		return c.GetLabels()
	case "sysctls":
		return c.GetSysctls()
	case "deploy.labels":
		return spec.Annotations.Labels
	case "logging.options":
		return spec.Task.LogDriver.GetOptions()
	}
	return nil
}
