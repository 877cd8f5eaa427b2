package client

import (
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/scope"
)

// watchScope notices that a replaced certificate shows a watch other objects. Managers leave out what is outside of a scope, so the watch
// could not report the objects that have become visible or invisible.
type watchScope struct {
	certificate  *certificate
	resourceKind string // the only one that the watch selects, or ""
	replacements uint64
	sight        string
}

func newWatchScope(c *certificate, opts WatchOptions) *watchScope {
	s := &watchScope{certificate: c, replacements: c.refresh()}
	if selector, err := kinds.Resource().ParseSelector(opts.Selector.Where); err == nil {
		for key, values := range selector.Sets() {
			if key == "."+kinds.FieldResourceKind && len(values) == 1 {
				s.resourceKind = values[0]
			}
		}
	}
	s.sight = s.currentSight()
	return s
}

func (s *watchScope) currentSight() string {
	c := s.certificate.describe()
	if c.Owner.Role != ca.Scoped {
		return ""
	}
	return scope.Sight(scope.Decode(c.Scope()), c.Owner.Name, s.resourceKind)
}

// check fails if the watch would now see other objects than before. It returns errkind.OutOfRange, on which callers list again.
func (s *watchScope) check() error {
	replacements := s.certificate.replacements.Load()
	if replacements == s.replacements {
		return nil
	}
	if s.currentSight() != s.sight {
		return errkind.New(errkind.OutOfRange, "the certificate was replaced by one that can see other objects").
			WithHint("list the objects again, and watch from there")
	}
	s.replacements = replacements
	return nil
}
