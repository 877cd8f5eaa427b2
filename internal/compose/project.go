package compose

import (
	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
)

// projectName is the variable COMPOSE_PROJECT_NAME, which files use to name their volumes. compose-go overwrites it with the stack's name.
// As in docker stack deploy, the value from the environment and the file's default come first.
type projectName struct {
	stack     string
	given     *string // in the environment
	fromStack bool    // the stack's name comes first, because a deployed stack may have named its volumes that way
	used      bool    // a file has asked for it
}

func newProjectName(stack string, environment types.Mapping) *projectName {
	p := &projectName{stack: stack}
	if value, ok := environment[consts.ComposeProjectName]; ok {
		p.given = &value
	}
	return p
}

// normalized returns the stack's name as Compose allows it for a project.
func (p *projectName) normalized() string { return loader.NormalizeProjectName(p.stack) }

// lookUp returns a variable, as it is before any default applies. p may be nil.
func (p *projectName) lookUp(name string, get template.Mapping) (string, bool) {
	if p == nil || p.fromStack || name != consts.ComposeProjectName {
		return get(name)
	}
	p.used = true
	if p.given == nil {
		return "", false
	}
	return *p.given, true
}
