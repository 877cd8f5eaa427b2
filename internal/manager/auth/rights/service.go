package rights

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"holdfast/api"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
)

// forbiddenInService describes the part of an update that a deployment's scope does not cover, or returns "".
//
// It applies the permitted changes to the old service, and compares the result with the new one. A list of forbidden fields would have to
// be complete, and to stay so.
func (c Checker) forbiddenInService(old, now *api.Service, maxReplicas uint64) string {
	permitted := *old
	permitted.Spec = *permittedSpec(&old.Spec, &now.Spec, maxReplicas)
	if !permitted.Spec.Equal(&now.Spec) {
		return changeOf(old, explained(c.fields(&api.Service{Spec: permitted.Spec}, &api.Service{Spec: now.Spec}), maxReplicas))
	}
	takeRecords(&permitted, old, now)
	if !permitted.Equal(now) {
		return changeOf(old, c.fields(&permitted, now))
	}
	return ""
}

// explained says for the fields that a deployment may change in some ways why these changes are not among them.
func explained(fields []string, maxReplicas uint64) []string {
	for i, path := range fields {
		switch {
		case path == "spec.task.container.image":
			fields[i] += " (to another repository)"
		case strings.HasPrefix(path, "spec.replicated"):
			fields[i] += fmt.Sprintf(" (to more than %d)", maxReplicas)
		}
	}
	return fields
}

func changeOf(s *api.Service, fields []string) string {
	return fmt.Sprintf("change %s of the service %s", list(fields, ", "), s.Spec.Annotations.Name)
}

// permittedSpec returns a spec with those changes of a wanted one that a deployment may make.
func permittedSpec(old, wanted *api.ServiceSpec, maxReplicas uint64) *api.ServiceSpec {
	s := old.Copy()
	takeImage(s, wanted)
	takeReplicas(s, wanted, maxReplicas)
	s.Task.ForceUpdate = wanted.Task.ForceUpdate

	// docker and ctl spell the same settings differently.
	if servicespec.SameTasks(&s.Task, &wanted.Task) && isSpelledSafely(s.Task.GetContainer(), wanted.Task.GetContainer()) {
		s.Task = wanted.Task
	}
	if servicespec.SamePorts(s.Endpoint, wanted.Endpoint) {
		s.Endpoint = wanted.Endpoint
	}
	return s
}

// takeImage gives s another tag or digest of its image, with the label, the platforms and the credentials that go with it.
func takeImage(s, wanted *api.ServiceSpec) {
	have, want := s.Task.GetContainer(), wanted.Task.GetContainer()
	if have == nil || want == nil {
		return
	}
	if label, has := wanted.Annotations.Labels[kinds.ImageLabel]; !has {
		delete(s.Annotations.Labels, kinds.ImageLabel)
	} else if sameRepository(have.Image, label) {
		labels := map[string]string{}
		maps.Copy(labels, s.Annotations.Labels)
		labels[kinds.ImageLabel], s.Annotations.Labels = label, labels
	}
	if sameRepository(have.Image, want.Image) {
		have.Image = want.Image
	}
	if auth := want.PullOptions.GetRegistryAuth(); auth != have.PullOptions.GetRegistryAuth() {
		have.PullOptions = &api.ContainerSpec_PullOptions{RegistryAuth: auth}
	}
	if platforms := wanted.Task.Placement.GetPlatforms(); s.Task.Placement != nil {
		s.Task.Placement.Platforms = platforms
	} else if len(platforms) > 0 {
		s.Task.Placement = &api.Placement{Platforms: platforms}
	}
}

// CheckImage refuses to look an image up unless the caller could deploy it to one of the services. The scope thus reaches no registry
// and no repository that an admin has not given to its stacks.
func (r *Rights) CheckImage(image string, services []*api.Service) error {
	couldRun := func(s *api.Service) bool {
		return r.Owns(&s.Spec.Annotations) && sameRepository(s.Spec.Task.GetContainer().GetImage(), image)
	}
	if r == nil || slices.ContainsFunc(services, couldRun) {
		return nil
	}
	return r.lacks("look up the image %.300s, whose repository no service of its stacks uses", image)
}

// sameRepository reports whether two images are in one repository. An image ID is in none: it names any image that a node has.
func sameRepository(a, b string) bool {
	repository := func(image string) string {
		parsed, err := reference.ParseAnyReference(image)
		if named, ok := parsed.(reference.Named); ok && err == nil {
			return named.Name()
		}
		return ""
	}
	return repository(a) != "" && repository(a) == repository(b)
}

// takeReplicas gives s another number of tasks, unless that raises it above the limit.
func takeReplicas(s, wanted *api.ServiceSpec, limit uint64) {
	take := func(have *uint64, want uint64) {
		if want <= max(limit, *have) {
			*have = want
		}
	}
	if have, want := s.GetReplicated(), wanted.GetReplicated(); have != nil && want != nil {
		take(&have.Replicas, want.Replicas)
	}
	if have, want := s.GetReplicatedJob(), wanted.GetReplicatedJob(); have != nil && want != nil {
		take(&have.MaxConcurrent, want.MaxConcurrent)
		take(&have.TotalCompletions, want.TotalCompletions)
	}
}

// isSpelledSafely reports whether two containers with the same meaning have exactly the same image and paths. "/{{…}}/../data" counts as a
// spelling of "/data", but an engine expands the template before it cleans the path.
func isSpelledSafely(have, want *api.ContainerSpec) bool {
	isNew := func(w *api.Mount) bool {
		return !slices.ContainsFunc(have.Mounts, func(h *api.Mount) bool {
			return h.GetSource() == w.GetSource() && h.GetTarget() == w.GetTarget() && h.GetConsistency() == w.GetConsistency()
		})
	}
	return have != nil && want != nil && have.Image == want.Image && !slices.ContainsFunc(want.Mounts, isNew)
}

// takeRecords gives s what the managers note about a change of the spec. CheckWhole keeps clients from setting these fields.
func takeRecords(s, old, now *api.Service) {
	s.Meta, s.SpecVersion, s.UpdateStatus, s.VersionRecords = now.Meta, now.SpecVersion, now.UpdateStatus, now.VersionRecords
	s.PreviousSpecVersion, s.PreviousSpecAborted, s.Verdict = now.PreviousSpecVersion, now.PreviousSpecAborted, now.Verdict
	s.CanaryDroppedAt, s.FailedCanary, s.Rotations = now.CanaryDroppedAt, now.FailedCanary, now.Rotations
	s.JobStatus, s.JobRuns, s.NextRun, s.SuspendedByDeployment = now.JobStatus, now.JobRuns, now.NextRun, now.SuspendedByDeployment
	s.StoppedAt, s.StartedAt = now.StoppedAt, now.StartedAt

	// The managers roll back to the previous spec without any check, so it must be one that the service has had.
	isPrevious := func(had *api.ServiceSpec) bool {
		if had == nil {
			return false
		}
		scaled := *had
		scaled.Mode = now.Spec.Mode
		return had.Equal(now.PreviousSpec) || scaled.Equal(now.PreviousSpec)
	}
	if now.PreviousSpec == nil || isPrevious(&old.Spec) || isPrevious(old.PreviousSpec) || isPrevious(&now.Spec) {
		s.PreviousSpec = now.PreviousSpec
	}
	// The endpoint repeats its spec, which may have another spelling now.
	if s.Endpoint != nil && now.Endpoint != nil && servicespec.SamePorts(s.Endpoint.Spec, now.Endpoint.Spec) {
		endpoint := *s.Endpoint
		endpoint.Spec, s.Endpoint = now.Endpoint.Spec, &endpoint
	}
}

// CheckWhole checks a service that a client sends as a whole. The client may change only its spec, or promote its update.
//
// This check comes before the write. Afterwards, a field that the client has set would look like one that the managers have set.
func (c Checker) CheckWhole(r *Rights, stored, given *api.Service) error {
	if r == nil || given.Meta.Version.Index != stored.Meta.Version.Index { // then the write fails, and the client can repeat it
		return nil
	}
	permitted := *query.Redact(stored)
	permitted.Meta, permitted.Spec = given.Meta, given.Spec
	if progress.AwaitsPromotion(stored.UpdateStatus) && progress.Promoted(stored.UpdateStatus).Equal(given.UpdateStatus) {
		permitted.UpdateStatus = given.UpdateStatus
	}
	if permitted.Equal(given) {
		return nil
	}
	return r.needsAdmin(changeOf(stored, c.fields(&permitted, given)))
}
