// Package inuse says which secrets, configs and networks a service, a task or a volume uses.
//
//	if slices.Contains(inuse.Data(service), secret.ID) { … }
//
// The managers refuse to remove an object that is in use, and the web UI lists its users. Both ask this package, so that they agree.
package inuse

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
)

// Data returns the IDs of the secrets and configs that a service uses. An ID can occur more than once.
func Data(s *api.Service) []string {
	ids := kinds.DataOf(&s.Spec.Task)
	if earlier := s.RolledOut.GetTask(); earlier != nil && needsEarlierSpec(s) {
		ids = append(ids, kinds.DataOf(earlier)...)
	}
	return ids
}

// needsEarlierSpec reports whether tasks still start with the spec from before the update, which they do while the update is held up.
// Otherwise that spec does not count, because Swarm's users remove its secrets right after they begin the update.
func needsEarlierSpec(s *api.Service) bool {
	status := s.UpdateStatus
	isHeldUp := status.GetState() == api.UpdateStatus_PAUSED || status.GetProgress().GetHold() == api.UpdateProgress_DEPENDENCY
	isInCanaryPhase := s.Spec.Update.GetCanary() > 0 && progress.IsUnfinished(status) && !status.GetCanary().GetPromoted()
	return isHeldUp || isInCanaryPhase || status.GetRetrying()
}

// VolumeUsesSecret reports whether a volume passes a secret to its driver. A volume refers to a secret by its ID or by its name.
func VolumeUsesSecret(v *api.Volume, secret *api.Secret) bool {
	return slices.ContainsFunc(v.Spec.Secrets, func(r *api.VolumeSecret) bool {
		return r.GetSecret() == secret.ID || strings.EqualFold(r.GetSecret(), secret.Spec.Annotations.Name)
	})
}

// Networks returns the IDs of the networks that a service uses, without the ingress network.
func Networks(s *api.Service) []string { return kinds.NetworksOf(&s.Spec) }

// Ingress reports whether a service uses the ingress network, which its spec does not name.
func Ingress(s *api.Service) bool {
	return slices.ContainsFunc(s.Spec.Endpoint.GetPorts(), func(p *api.PortConfig) bool { return p.PublishMode == api.PortConfig_INGRESS })
}

// TaskHoldsNetworks reports whether a task uses the networks that it refers to. The task of a removed service does not if the cluster
// has controllers. These are about to stop it, and docker stack rm does not wait for that.
func TaskHoldsNetworks(t *api.Task, serviceExists, hasControllers bool) bool {
	isOrphan := t.ServiceID != "" && !serviceExists
	return task.Live(t) && (!isOrphan || !hasControllers)
}
