package recovery

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/model/id"
	"holdfast/internal/wire"
	"holdfast/internal/wire/connection"
)

const (
	// surveyTimeout is how long a manager may take to answer, and to get a leader if an election is under way.
	surveyTimeout = 4 * time.Second
	surveyPause   = 200 * time.Millisecond
)

// survey returns the addresses at which a manager of a cluster has a quorum, and the highest revision that any manager has reported.
func survey(clusterID string, addrs []string) (serving []string, newest uint64) {
	ctx, cancel := context.WithTimeout(context.Background(), surveyTimeout)
	defer cancel()
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, addr := range addrs {
		group.Go(func() {
			serves, revision := ask(ctx, clusterID, addr)
			mu.Lock()
			defer mu.Unlock()
			newest = max(newest, revision)
			if serves {
				serving = append(serving, addr)
			}
		})
	}
	group.Wait()
	slices.Sort(serving)
	return serving, newest
}

// ask finds out whether a manager of a cluster has a quorum. It asks for a node that does not exist, which takes a quorum and no
// certificate. So it works after the authority was replaced. Nobody is trusted: a lie only makes a person
// decide.
func ask(ctx context.Context, clusterID, addr string) (serves bool, revision uint64) {
	conn, err := connection.New(addr, ca.FirstContact(), time.Second)
	if err != nil {
		return false, 0
	}
	defer conn.Close() //nolint:errcheck // nothing was changed
	for {
		var trailer metadata.MD
		_, err := api.NewNodeCAClient(conn).NodeCertificateStatus(ctx, &api.NodeCertificateStatusRequest{NodeID: id.New()},
			grpc.Trailer(&trailer))
		if !slices.Contains(trailer.Get(wire.Cluster), clusterID) {
			return false, revision
		}
		for _, text := range trailer.Get(wire.Revision) {
			if _, at, err := wire.ParseRevision(text); err == nil && at < maxRevision {
				revision = at
			}
		}
		if errkind.Is(errkind.FromStatus(err), errkind.NotFound) {
			return true, revision
		}
		select {
		case <-time.After(surveyPause):
		case <-ctx.Done():
			return false, revision
		}
	}
}

// maxRevision is far above every real revision. Whoever answers must not push the new incarnation to the end of the numbers.
const maxRevision = 1 << 52

func errServing(addrs []string) error {
	return errkind.New(errkind.Refused, "the cluster is still running with a quorum at %s; nothing was changed",
		strings.Join(addrs, ", ")).
		WithHint("to replace a lost manager, join with --replace. To test a backup, restore it with --trial. " +
			"To stop those managers and lose the writes that only they have stored, add --force")
}
