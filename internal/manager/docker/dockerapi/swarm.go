package dockerapi

import (
	"context"
	"crypto/sha256"
	"net/http"
	"strings"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/model/convert"
)

// cluster returns the cluster object. Local reads after it are as fresh as this one.
func (s *Server) cluster(ctx context.Context, q *request) (*api.Cluster, error) {
	r, err := s.client.Control().GetCluster(ctx, &api.GetClusterRequest{ClusterID: q.state.ClusterID})
	return r.GetCluster(), err
}

// hiddenToken is what docker swarm join-token prints for a certificate that may not read the tokens.
const hiddenToken = "hidden-because-this-certificate-may-not-read-join-tokens" //nolint:gosec // it takes the place of a credential

// inspectSwarm answers viewers without the join tokens, since dashboards and docker swarm ca need the rest.
func (s *Server) inspectSwarm(ctx context.Context, q *request) error {
	c, err := s.cluster(ctx, q)
	if err != nil {
		return err
	}
	reply := convert.Swarm(c)

	// docker swarm join-token cannot be refused, because it sends the same request as docker swarm ca. It prints the reason instead of an
	// empty token.
	if isCLI := strings.HasPrefix(q.UserAgent(), "Docker-Client/"); isCLI && q.caller.IsViewer() {
		reply.JoinTokens = swarm.JoinTokens{Worker: hiddenToken, Manager: hiddenToken}
	}
	return q.reply(http.StatusOK, reply)
}

func (s *Server) updateSwarm(ctx context.Context, q *request) error {
	version, err := q.decodeUpdate("swarm", &swarm.Spec{})
	if err != nil {
		return err
	}
	rotation := &api.KeyRotation{}
	for name, asked := range map[string]*bool{
		"rotateWorkerToken": &rotation.WorkerJoinToken, "rotateManagerToken": &rotation.ManagerJoinToken, "rotateManagerUnlockKey": &rotation.ManagerUnlockKey,
	} {
		if *asked, err = q.strictFlag(name); err != nil {
			return err
		}
	}
	c, err := s.cluster(ctx, q)
	if err != nil {
		return err
	}
	spec, err := convert.ClusterSpec(q.body, &c.Spec)
	if err == nil {
		_, err = s.client.Control().UpdateCluster(ctx, &api.UpdateClusterRequest{ClusterID: c.ID, ClusterVersion: version, Spec: spec, Rotation: rotation})
	}
	return q.done(http.StatusOK, err)
}

func (s *Server) unlockKey(ctx context.Context, q *request) error {
	c, err := s.cluster(ctx, q)
	wasPending := err == nil && c.UnshownUnlockKey != nil

	r, err := api.NewCAClient(s.client.Conn()).GetUnlockKey(ctx, &api.GetUnlockKeyRequest{})
	if err != nil {
		return err
	}
	var reply swarm.UnlockKeyResponse
	if len(r.UnlockKey) > 0 {
		reply.UnlockKey = ca.FormatUnlockKey(r.UnlockKey)
	}
	if err := q.reply(http.StatusOK, reply); err != nil || len(r.UnlockKey) == 0 {
		return err
	}

	// The key is in force once it has been sent. The manager sees to that too, but only this call makes the client wait for the engines.
	if wasPending && q.send(nil) == nil {
		digest := sha256.Sum256(r.UnlockKey)
		if _, err := s.client.Access().ConfirmUnlockKey(ctx, &holdfast.ConfirmUnlockKeyRequest{Digest: digest[:]}); err != nil {
			s.cfg.Logger.Debug("could not report that the unlock key was shown", "err", err)
		}
	}
	return nil
}

// unlock answers once this manager serves, since scripts go on with their next command.
func (s *Server) unlock(ctx context.Context, q *request) error {
	var in swarm.UnlockRequest
	if err := q.decode(&in); err != nil {
		return err
	}
	if !q.state.Locked {
		return failure(http.StatusConflict, "swarm is not locked")
	}
	key, err := ca.ParseUnlockKey(in.UnlockKey)
	if err == nil {
		err = s.cfg.Unlock(key)
	}
	if errkind.Is(err, errkind.NotAllowed) {
		return failure(http.StatusUnauthorized, "invalid key: %v", translate(err))
	}
	for err == nil && ctx.Err() == nil && !s.cfg.State().Serves {
		time.Sleep(20 * time.Millisecond)
	}
	return q.done(http.StatusOK, err)
}

func refuseJoin(context.Context, *request) error {
	return failure(http.StatusServiceUnavailable, "This node is already part of a swarm. It is a Holdfast manager: "+
		"managerd init creates a cluster, managerd --join-addr adds a manager, and a Docker Engine joins through its own socket.")
}

// refuseLeave does not answer with Docker's status 503, which docker-py takes for success.
func refuseLeave(_ context.Context, q *request) error {
	return failure(http.StatusBadRequest, "this node is a Holdfast manager; remove it with: ctl member rm %s. A Docker Engine leaves through its own socket.", q.state.NodeID)
}
