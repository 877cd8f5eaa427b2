package call

import (
	"context"
	"strings"

	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state"
)

// readFormat notes in a request which fields its caller knows. It refuses a caller that declares a format which is no longer supported.
func (i *Interceptor) readFormat(ctx context.Context, method string, r *state.Request) error {
	format, isSwarmKit, err := wire.IncomingFormat(ctx)
	if err != nil {
		return err
	}

	r.IsUndeclared, r.IsBehind = format < clusterformat.Oldest, format < clusterformat.Newest
	r.FromSwarmKit = isSwarmKit && strings.HasPrefix(method, "/docker.swarmkit.v1.") // SwarmKit's clients call no other services

	// While the cluster waits for its upgrade, the store says so, and the client that goes with the old format can release the hold.
	isOutdated := format != wire.NoFormat && format < clusterformat.Oldest
	if isOutdated && (i.Format == nil || i.Format() >= clusterformat.Oldest) {
		return errkind.New(errkind.Refused, "this client is too old to write: it knows cluster format %d, and the managers need at least %d",
			format, clusterformat.Oldest).
			WithHint("upgrade ctl, or build the program with the current Go client; a program that sets the header %s itself must send %d",
				wire.Format, clusterformat.Oldest)
	}
	return nil
}
