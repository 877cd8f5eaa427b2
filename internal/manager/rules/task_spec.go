package rules

import (
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/secretenv"
	"holdfast/manager/state/store"
)

// checkTaskSpec checks a task's spec. ofService is true for the spec of a service's tasks, which cannot be network
// attachments.
func checkTaskSpec(tx store.ReadTx, at string, s *api.TaskSpec, ofService bool) error {
	return errkind.Within(validate.First(
		func() error { return validate.Resources("resources", s.Resources) },
		func() error { return checkRestart("restart", s.Restart) },
		func() error { return validate.Placement("placement", s.Placement) },
		func() error { return checkRuntime(tx, s, ofService) },
		func() error { return checkResourceReferences(tx, "resource_references", s.ResourceReferences) },
	), at)
}

func checkRuntime(tx store.ReadTx, s *api.TaskSpec, ofService bool) error {
	switch r := s.Runtime.(type) {
	case *api.TaskSpec_Container:
		return errkind.Within(checkContainerRuntime(tx, r.Container), "container")
	case *api.TaskSpec_Generic:
		return checkGenericRuntime("generic", r.Generic)
	case *api.TaskSpec_Attachment:
		if ofService {
			return errkind.Field("attachment", "cannot be the runtime of a service")
		}
		if r.Attachment.GetContainerID() == "" {
			return errcode.Empty.At("attachment.container_id")
		}
		return nil
	}
	return errcode.Empty.At("runtime").WithHint("set a container or a generic runtime")
}

func checkContainerRuntime(tx store.ReadTx, c *api.ContainerSpec) error {
	if c == nil {
		return errcode.Empty.At("")
	}
	if err := validate.Container(c); err != nil {
		return err
	}
	if err := checkReferences(tx, "secrets", store.Secrets, secretReferences(c)); err != nil {
		return err
	}
	if err := checkReferences(tx, "configs", store.Configs, configReferences(c)); err != nil {
		return err
	}
	return checkSecretVariables(tx, c)
}

// checkSecretVariables makes sure that the dispatcher can give a container its variables. The data of a secret never changes, and a
// rotation updates the services, so it is checked here too.
func checkSecretVariables(tx store.ReadTx, c *api.ContainerSpec) error {
	if len(secretenv.Of(c)) == 0 {
		return nil
	}

	_, err := secretenv.Expand(c, func(id string) *api.Secret { return store.Secrets.Get(tx, id) })
	return err
}

const minRuntimeKind = 3

func checkGenericRuntime(at string, g *api.GenericRuntimeSpec) error {
	kind := g.GetKind()
	if err := validate.DNSName().Check(at+".kind", kind); err != nil {
		return err
	}
	switch {
	case len(kind) < minRuntimeKind:
		return errkind.Field(at+".kind", "%q is too short, use at least 3 characters", kind)
	case slices.Contains([]string{"container", "attachment"}, kind):
		return errkind.Field(at+".kind", "%q is reserved", kind)
	case g.Payload.GetTypeUrl() == "":
		return errkind.Field(at+".payload", "has no type_url")
	}
	return nil
}

func checkRestart(at string, r *api.RestartPolicy) error {
	if r == nil {
		return nil
	}
	return validate.First(
		func() error {
			return validate.Enum(at+".condition", r.Condition, api.RestartPolicy_RestartCondition_name)
		},
		func() error { return validate.Duration(at+".delay", r.Delay) },
		func() error { return validate.Duration(at+".window", r.Window) },
	)
}
