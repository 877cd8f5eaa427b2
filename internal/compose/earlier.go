package compose

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/errkind"
)

// earlierValue is a value that an earlier deployment may have given a variable. No message shows it, because it may be a password.
//
// A deployed service may have the stack's name as COMPOSE_PROJECT_NAME. It may also have the environment's value of a variable that is
// empty in the file. Docker passes that value, which hands the deployer's credentials to a service that has not asked for them.
type earlierValue struct {
	service       string // the key in the files
	name, value   string
	isEmptyInFile bool
}

const passRemedy = "to pass a variable on, write its name without a value"

// isWithheld reports whether the environment has a value that the variable does not get.
func (v earlierValue) isWithheld() bool { return v.isEmptyInFile && v.value != "" }

func (v earlierValue) withheldWarning() string {
	const format = "services.%s.environment.%s: stays empty, although docker stack deploy would take its value from the environment; %s"
	return oneLine(fmt.Sprintf(format, v.service, v.name, passRemedy))
}

func warnOfWithheld(all []earlierValue, rep *report) {
	for _, v := range all {
		if v.isWithheld() {
			rep.warn(v.withheldWarning())
		}
	}
}

// KeepEarlierValues changes the request and the warnings, so that existing services keep the values that other deployers have passed to
// them. It fails if such a value differs from that of the environment. envOf returns the entries KEY=VALUE of the service with a full name.
func (r *Result) KeepEarlierValues(envOf func(service string) []string) (err error) {
	const remedies = passRemedy + "; to empty it, deploy once without it in the environment"
	var differing []string
	for _, v := range r.earlier {
		service := r.converter.scoped(v.service, "")
		warn := func(format string) { r.Warnings = append(r.Warnings, oneLine(fmt.Sprintf(format, service, v.name))) }

		switch stored := valueIn(envOf(service), v.name); {
		case stored == "":
		case stored == v.value && v.isEmptyInFile:
			r.keep(service, v)
			warn("service %s keeps the environment's value of %s, although the file leaves that variable empty; " + remedies)
		case stored == v.value:
			r.keep(service, v)
			warn("service %s keeps the stack's name as %s, although docker stack deploy would pass that variable from the environment; " +
				"to change it, write the value in the file")
		case v.isWithheld():
			differing = append(differing, oneLine(v.name+" of service "+service))
		case v.isEmptyInFile: // every deployer would empty it
			warn("service %s loses its value of %s, because the file leaves that variable empty")
		}
	}

	if len(differing) > 0 {
		const format = "these variables are empty in the file, but have one value in the service and another in the environment: %s"
		return errkind.New(errkind.Invalid, format, strings.Join(differing, ", ")).WithHint(remedies)
	}
	if len(r.earlier) > 0 {
		r.Request.Compose, err = r.converter.effective()
	}
	return err
}

// keep gives a variable of the service with a full name its earlier value.
func (r *Result) keep(service string, v earlierValue) {
	variables := r.converter.project.Services[v.service].Environment
	variables[v.name] = &v.value
	for i := range r.Request.Services {
		if spec := &r.Request.Services[i]; spec.Annotations.Name == service {
			spec.Task.GetContainer().Env = r.converter.environment("services."+v.service, variables)
		}
	}
	r.Warnings = slices.DeleteFunc(r.Warnings, func(line string) bool { return line == v.withheldWarning() })
}

// valueIn returns the value that entries KEY=VALUE give a variable, or "".
func valueIn(env []string, name string) string {
	for _, entry := range slices.Backward(env) {
		if value, found := strings.CutPrefix(entry, name+"="); found {
			return value
		}
	}
	return ""
}
