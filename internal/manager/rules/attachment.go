package rules

import (
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state/store"
)

// resolveNetworks checks the networks that a spec refers to, by ID or name, and returns the attachments with IDs. It
// does not change attachments.
func resolveNetworks(
	tx store.ReadTx, path string, attachments []*api.NetworkAttachmentConfig,
) ([]*api.NetworkAttachmentConfig, error) {
	resolved := attachments
	for i, a := range attachments {
		at := fmt.Sprintf("%s[%d].target", path, i)
		n, err := targetNetwork(tx, at, a.GetTarget())
		if err != nil {
			return nil, err
		}
		if n.Spec.Ingress {
			return nil, errcode.AttachedToIngress.At(at, n.Spec.Annotations.Name).WithHint("publish a port instead")
		}
		if n.ID == a.Target {
			continue
		}
		if &resolved[0] == &attachments[0] {
			resolved = slices.Clone(attachments)
		}
		resolved[i] = a.Copy()
		resolved[i].Target = n.ID
	}
	return resolved, nil
}

func targetNetwork(tx store.ReadTx, at, target string) (*api.Network, error) {
	if target == "" {
		return nil, errcode.Empty.At(at)
	}
	if n := store.Networks.Get(tx, target); n != nil {
		return n, nil
	}
	n, err := typed[*api.Network](query.ByName(tx, store.Networks.AnyTable, target))
	if errkind.Is(err, errkind.NotFound) {
		return nil, errcode.NetworkNotFound.At(at, target).WithHint("create the network first")
	}
	return n, err
}
