package compose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"
)

// passing gives the variables that a service passes through their values from the environment. As in docker stack deploy, these are the
// variables without a value, and those with an empty one.
//
// Up to release 0.5.0, an empty value in environment stayed empty, and COMPOSE_PROJECT_NAME was passed as the stack's name. passing notes
// these variables, so that the services which have such a value can keep it.
type passing struct {
	shell   types.Mapping // the environment as the user has given it
	project *projectName
	written *sources
	earlier []earlierValue
}

// earlierValue is the value that release 0.5.0 gave a variable.
type earlierValue struct {
	service     string // the key in the files
	name, value string
}

func newPassing(details types.ConfigDetails, project *projectName, written *sources) *passing {
	shell := details.Environment.Clone()
	delete(shell, consts.ComposeProjectName) // compose-go has set it
	if project.given != nil {
		shell[consts.ComposeProjectName] = *project.given
	}
	return &passing{shell: shell, project: project, written: written}
}

// variables returns the variables of a service. own are those of its key environment, and readFiles reads its env files.
func (p *passing) variables(
	service string, own types.MappingWithEquals, readFiles func(lookUp) (types.Mapping, error),
) (types.MappingWithEquals, error) {
	const projectVariable = consts.ComposeProjectName
	passesProject := false
	inFiles, err := readFiles(func(name string) (string, bool) {
		passesProject = passesProject || name == projectVariable
		return p.shell.Resolve(name)
	})
	if err != nil {
		return nil, err
	}
	passesProject = passesProject && inFiles[projectVariable] == p.shell[projectVariable] // a later file may have set it
	if value, isListed := own[projectVariable]; isListed {
		// compose-go has already filled in the entries of a list, with the name of its project.
		passesProject = value == nil || *value == p.project.normalized() && p.written.lacksValue(service, projectVariable)
		if passesProject {
			own[projectVariable] = nil
		}
	}
	if passesProject && p.shell[projectVariable] != p.project.normalized() {
		p.earlier = append(p.earlier, earlierValue{service, projectVariable, p.project.normalized()})
	}
	for _, name := range sortedKeys(own) {
		if value := own[name]; value != nil && *value == "" && p.shell[name] != "" {
			p.earlier = append(p.earlier, earlierValue{service, name, ""})
		}
	}
	return inFiles.ToMappingWithEquals().OverrideBy(passedThrough(own, p.shell)), nil
}

// lookUp returns a variable of the environment, and whether it is set.
type lookUp = func(name string) (string, bool)

// passedThrough gives the variables that have no value, or an empty one, the values of the environment. It changes own.
func passedThrough(own types.MappingWithEquals, shell types.Mapping) types.MappingWithEquals {
	for name, value := range own {
		if given, isSet := shell[name]; isSet && (value == nil || *value == "") {
			own[name] = &given
		}
	}
	return own
}

// lacksValue reports whether the last definition of a service that lists a variable writes it without a value.
func (s *sources) lacksValue(service, variable string) bool {
	for _, definition := range slices.Backward(s.definitions(s.merged, "services", service)) {
		environment := definition.child("environment")
		for name, entry := range environment.children() {
			if name != variable {
				continue
			}
			if environment.node.Kind == yaml.SequenceNode {
				return !strings.Contains(entry.node.Value, "=")
			}
			return entry.node.ShortTag() == "!!null"
		}
	}
	return false
}

// KeepEarlierValues changes the request, so that existing services keep the values that release 0.5.0 gave the variables which they pass
// through. has reports whether the service with a full name has an entry KEY=VALUE. The result has one warning for each such variable.
func (r *Result) KeepEarlierValues(has func(service, entry string) bool) (warnings []string, err error) {
	for _, v := range r.earlier {
		service, entry := r.converter.scoped(v.service, ""), v.name+"="+v.value
		if !has(service, entry) {
			continue
		}
		variables := r.converter.project.Services[v.service].Environment
		variables[v.name] = &v.value
		for i := range r.Request.Services {
			if spec := &r.Request.Services[i]; spec.Annotations.Name == service {
				spec.Task.GetContainer().Env = r.converter.environment("services."+v.service, variables)
			}
		}
		warnings = append(warnings, v.warning(service))
	}
	if len(warnings) > 0 {
		r.Request.Compose, err = r.converter.effective()
	}
	return warnings, err
}

// warning does not show the value of the environment, which may be a password.
func (v earlierValue) warning(service string) string {
	const format = "service %s keeps %s, although docker stack deploy would pass that variable from the environment; %s"
	if v.value == "" {
		return fmt.Sprintf(format, service, "its empty "+v.name, "to pass it, write its name without a value")
	}
	return fmt.Sprintf(format, service, "the stack's name as "+v.name, "to change it, write the value in the file")
}
