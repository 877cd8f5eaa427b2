package member

import (
	"context"
	"fmt"
	"os"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
)

const joinTimeout = time.Minute

// Swarm describes a swarm that this manager may join.
type Swarm struct {
	ID       string
	NodeID   string // of this manager
	Managers int    // without this one
}

// Enroll gets this manager's certificate from the swarm, unless the folder has one, and asks how many managers the swarm has. It changes nothing
// in the swarm but that there is a node for this manager.
func Enroll(ctx context.Context, path, addr, token string) (s Swarm, err error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	dir := folder(path)
	if err := os.MkdirAll(path, 0o700); err != nil {
		return s, err
	}
	b, err := dir.enroll(ctx, addr, token)
	if err != nil {
		return s, explain(err, addr)
	}
	c, err := ca.Describe(b.Chain)
	if err != nil {
		return s, err
	}
	keys := newKeychain()
	if err := keys.Replace(b); err != nil {
		return s, err
	}
	s.ID, s.NodeID = c.Owner.Cluster, c.Owner.Name
	return s, explain(withConn(addr, keys.Client(), func(conn grpc.ClientConnInterface) error {
		r, err := api.NewControlClient(conn).ListNodes(ctx, &api.ListNodesRequest{})
		if err != nil {
			return errkind.FromStatus(err)
		}
		for _, n := range r.GetNodes() {
			if n.ManagerStatus != nil && n.ID != c.Owner.Name {
				s.Managers++
			}
		}
		known, err := openRoster(dir.rosterFile())
		if err != nil {
			return err
		}
		return known.note(r.Nodes, false)
	}), addr)
}

func explain(err error, addr string) error {
	if err == nil {
		return nil
	}
	e := &errkind.Error{Kind: errkind.Of(err), Hint: errkind.Hint(err), Err: err}
	e.Msg = fmt.Sprintf("join the swarm through %s: %v", addr, err)
	if e.Hint == "" {
		e.Hint = "check that a manager of the swarm answers at " + addr + ": docker node ls"
	}
	return e
}

// enroll returns the certificate of an earlier attempt, or gets one.
func (f folder) enroll(ctx context.Context, addr, token string) (ca.Bundle, error) {
	b, err := f.certificate()
	if err != nil || len(b.Chain) > 0 && ca.CheckRoot(token, b.Roots) == nil {
		return b, err
	}
	if b, err = enroll(ctx, addr, token); err != nil {
		return b, err
	}
	return b, f.setCertificate(b)
}
