package containerapi

import (
	"context"
	"net/http"
	"regexp"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state/store"
)

// maxVolumeNames bounds the requests that one call makes to an engine.
const maxVolumeNames = 10_000

// onNode returns a task as if it were on another node, so that a relay there can borrow its image.
func onNode(tx store.ReadTx, t *api.Task, nodeID string) (*api.Task, error) {
	if store.Nodes.Version(tx, nodeID) == 0 {
		return nil, errcode.NotFound.New().On(store.Nodes.Noun(), nodeID)
	}
	if t.Spec.GetContainer() == nil {
		return nil, errkind.New(errkind.Refused, "has no image").On(store.Tasks.Noun(), t.ID)
	}
	moved := *t
	moved.NodeID = nodeID
	return &moved, nil
}

// findVolumes sends a line for each of some volumes that the engine has. The engine's answers stay here, since options may have passwords.
func (e engine) findVolumes(ctx context.Context, names []string, peer *stream) error {
	var found strings.Builder
	isValid := regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.-]*$`).MatchString // the name becomes part of a URL
	for _, name := range names {
		if !isValid(name) {
			continue
		}
		switch err := e.call(e.request(ctx, http.MethodGet, "/volumes/"+name, nil), nil, nil); {
		case err == nil:
			found.WriteString(name + "\n")
		case !errkind.Is(err, errkind.NotFound):
			return err
		}
	}

	if err := peer.begin(nil); err != nil {
		return err
	}
	return broken(peer.sendOutput(strings.NewReader(found.String())))
}
