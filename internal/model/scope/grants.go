package scope

import (
	"strings"

	"holdfast/api"
	"holdfast/errkind"
)

// The names of the grants, as "ctl cluster client-cert --allow" takes them.
const (
	envGrant  = "env"
	logsGrant = "logs"
)

// ReadsAll reports whether a scope reads all objects, as a viewer does. s may be nil.
func ReadsAll(s *api.ClientScope) bool { return len(s.GetStacks()) > 0 || IsReadOnly(s) }

// IsReadOnly reports whether a scope is that of a read-only user with grants. Without grants, such a user has the role of a viewer, and no
// scope. s may be nil.
func IsReadOnly(s *api.ClientScope) bool {
	return s.GetAllow() != nil && len(s.Stacks)+len(s.Kinds) == 0
}

// ParseGrants parses lists of names such as "env,logs". It returns nil if there is no list.
func ParseGrants(lists []string) (g *api.ClientGrants, _ error) {
	for _, list := range lists {
		if g == nil {
			g = &api.ClientGrants{}
		}
		for name := range strings.SplitSeq(list, ",") {
			switch strings.TrimSpace(name) {
			case envGrant:
				g.Env = true
			case logsGrant:
				g.Logs = true
			default:
				return nil, errkind.New(errkind.Invalid, "%q is neither %s nor %s", name, envGrant, logsGrant)
			}
		}
	}
	return g, nil
}

func grantNames(g *api.ClientGrants) (names []string) {
	if g.Env {
		names = append(names, envGrant)
	}
	if g.Logs {
		names = append(names, logsGrant)
	}
	return names
}
