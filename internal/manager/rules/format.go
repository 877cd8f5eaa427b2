package rules

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state/store"
)

// checkFormat refuses a message that has a field which some managers could not read yet.
func checkFormat(tx *store.Tx, message any) error {
	return clusterformat.Check(store.FormatOf(tx), message)
}

func checkServiceFormat(tx *store.Tx, s *api.Service) error {
	return errkind.Naming(checkFormat(tx, s), store.Services.Noun(), s.Spec.Annotations.Name)
}
