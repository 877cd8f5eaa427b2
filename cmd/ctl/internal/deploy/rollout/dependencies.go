package rollout

import (
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
)

// dependencies are the services that the awaited ones depend on. The command may not have changed them, so they have watches of their own.
type dependencies struct {
	watched map[string]bool         // by lowercase name
	found   map[string]*api.Service // by ID
}

// unwatchedDependencies returns a selector for the dependencies that have no watch yet, if there are any. The caller must start one.
func (w *waiter) unwatchedDependencies() (selector holdfast.Selector, found bool) {
	if w.release != nil { // the managers judge it
		return selector, false
	}
	for _, s := range w.services {
		for _, d := range s.now.GetSpec().DependsOn {
			if name := strings.ToLower(d.Service); !w.needed.watched[name] {
				w.needed.watched[name] = true
				selector.Names = append(selector.Names, d.Service)
			}
		}
	}
	return selector, len(selector.Names) > 0
}

// apply notes an update. Errors are ignored: without this knowledge, waiting only takes until the timeout.
func (d dependencies) apply(u update) {
	s := u.event.Object.GetService()
	switch {
	case u.event.Type == client.Restarted:
		clear(d.found)
	case s == nil:
	case u.event.Action == holdfast.Action_ACTION_REMOVE:
		delete(d.found, s.ID)
	default:
		d.found[s.ID] = s
	}
}

// followDependencies notes how far the services are that a service depends on, so that it is not given up before them.
func (w *waiter) followDependencies(s *service) {
	s.waits = false
	for _, d := range s.now.GetSpec().DependsOn {
		for _, o := range w.services {
			if !strings.EqualFold(o.name, d.Service) {
				continue
			}
			s.waits = s.waits || !o.over
			if o.err == nil && o.moved.After(s.needs) { // one that was given up may keep restarting for ever
				s.needs = o.moved
			}
		}
	}
}

// failedDependency returns the name of a job or service that has failed, and without which a service cannot start. Otherwise it returns "".
func (w *waiter) failedDependency(s *service) string {
	if s.now == nil || s.stops || s.scaling != nil || s.leaves != nil || len(s.now.Spec.DependsOn) == 0 {
		return ""
	}
	if tasks := s.sorted(); !progress.AwaitsDependency(s.now, tasks) || !progress.NeedsDependencies(s.now, tasks) {
		return ""
	}
	for _, d := range s.now.Spec.DependsOn {
		for _, o := range w.services {
			if strings.EqualFold(o.name, d.Service) && o.err != nil && o.holdsUpOthers(w.nodes) {
				return o.name
			}
		}
		for _, o := range w.needed.found {
			if strings.EqualFold(o.Spec.Annotations.Name, d.Service) && servicespec.JobAwaitsRetry(o) {
				return o.Spec.Annotations.Name
			}
		}
	}
	return ""
}

// holdsUpOthers reports whether a service that has not converged meets no dependency on it. One good task of a server is enough.
func (s *service) holdsUpOthers(nodes map[string]*api.Node) bool {
	return s.now != nil && (servicespec.IsJob(&s.now.Spec) || s.count(nodes).Good == 0)
}
