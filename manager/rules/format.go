package rules

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/encoding/clusterformat"
	"holdfast/manager/internal/rules/validate"
	"holdfast/manager/state/store"
)

// checkFormat refuses a message that has a field which some managers could not read yet.
func checkFormat(tx *store.Tx, message any) error {
	if f, found := clusterformat.NewerThan(store.FormatOf(tx)).FirstSetIn(message); found {
		return tx.Needs(f.Format, f.What)
	}
	return nil
}

func checkServiceFormat(tx *store.Tx, s *api.Service) error {
	return errkind.Naming(checkFormat(tx, s), store.Services.Noun(), s.Spec.Annotations.Name)
}

// checkResourceFormat refuses a resource that some managers could not read or update yet.
func checkResourceFormat(tx *store.Tx, r *api.Resource) error {
	if err := checkFormat(tx, r); err != nil {
		return err
	}
	if validate.DataName().Check("", r.Annotations.Name) != nil {
		return tx.Needs(store.FormatResources, "names with a slash or more than 64 characters")
	}
	return nil
}
