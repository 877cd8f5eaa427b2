package dispatcher

import (
	"strconv"

	"holdfast/api"
	"holdfast/internal/manager/auth/clusterkeys"
)

// keysMark returns a text for session IDs if engines may have network keys that a restore has taken back, or else "". An engine names its
// last session when it begins the next. If that lacks the mark, it still has the keys of an earlier incarnation.
func keysMark(c *api.Cluster) string {
	if r := c.GetRefounding(); r.GetKeysBehind() {
		return "." + strconv.FormatUint(r.FirstKeyNumber, 10)
	}
	return ""
}

// leadBack sends what must come before the first message of a session, so that the engine installs all keys of that.
func leadBack(stream api.Dispatcher_SessionServer, first *api.SessionMessage, c *api.Cluster) error {
	for _, keys := range clusterkeys.EngineKeySteps(c) {
		step := *first
		step.NetworkBootstrapKeys = keys
		if err := stream.Send(&step); err != nil {
			return err
		}
	}
	return nil
}
