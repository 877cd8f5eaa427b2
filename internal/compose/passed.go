package compose

import (
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"
)

// passing gives the variables that a service lists without a value their values from the environment.
//
// Other deployers have passed other values. passing notes these variables, so that the services which have such a value can keep it.
type passing struct {
	shell   types.Mapping // the environment as the user has given it
	project *projectName
	written *sources
	earlier []earlierValue

	rereadings []rereading // the values of env files
	unpassed   []UnsetUse  // the variables without a value that the environment lacks
}

func newPassing(details types.ConfigDetails, project *projectName, written *sources) *passing {
	shell := details.Environment.Clone()
	delete(shell, consts.ComposeProjectName) // compose-go has set it
	if project.given != nil {
		shell[consts.ComposeProjectName] = *project.given
	}
	return &passing{shell: shell, project: project, written: written}
}

// variables returns the variables of a service. own are those of its key environment.
func (p *passing) variables(service string, own types.MappingWithEquals, files []types.EnvFile) (types.MappingWithEquals, error) {
	const projectVariable = consts.ComposeProjectName
	passesProject := false
	var passed []string
	found, err := readEnvFilesOf(service, files, func(name string) (string, bool) {
		passed = append(passed, name)
		passesProject = passesProject || name == projectVariable
		return p.shell.Resolve(name)
	})
	if err != nil {
		return nil, err
	}
	inFiles := valuesOf(found)
	for name, v := range found {
		if _, isOverridden := own[name]; !isOverridden && v.raw != v.text {
			p.rereadings = append(p.rereadings,
				rereading{service: service, section: "environment", name: name, before: v.raw, place: v.place, remedy: rawRemedy})
		}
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
		p.earlier = append(p.earlier, earlierValue{service: service, name: projectVariable, value: p.project.normalized()})
	}
	for _, name := range sortedKeys(own) {
		if value := own[name]; value != nil && *value == "" {
			p.earlier = append(p.earlier, earlierValue{service: service, name: name, value: p.shell[name], isEmptyInFile: true})
		}
	}

	all := inFiles.ToMappingWithEquals().OverrideBy(own.Resolve(p.shell.Resolve))
	for _, name := range distinct(append(passed, sortedKeys(all)...)) {
		if all[name] == nil {
			p.unpassed = append(p.unpassed, UnsetUse{Variable: name, Service: service, Field: envField + "[" + name + "]", IsOptional: true})
		}
	}
	return all, nil
}

// lookUp returns a variable of the environment, and whether it is set.
type lookUp = func(name string) (string, bool)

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
