package stackapi

import (
	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store"
)

// SetRequest stores a request in a release that was deployed elsewhere, in the form that Deploy uses. If the release would be too large,
// it fails with errkind.Limit and changes nothing.
func SetRequest(r *api.Release, request *holdfast.DeployRequest) error {
	encoded, err := newRelease(request)
	if err != nil {
		return err
	}
	if size := r.Size() + encoded.Size() + outcomeRoom; size > store.MaxObjectBytes {
		return errkind.New(errkind.Limit, "the release has %d bytes, and the limit is 1 MiB", size)
	}
	r.Digest, r.Request = encoded.Digest, encoded.Request
	return nil
}
