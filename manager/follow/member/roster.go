package member

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/host/durable"
)

// roster is what this member knows of the others, on disk: where they are, and whose certificates are not valid any more. Its methods may be
// called from any goroutine.
type roster struct {
	path string

	mu   sync.Mutex
	file rosterFile
}

type rosterFile struct {
	Members map[uint64]string `json:"members"` // addresses, by raft ID
	Blocked map[string]bool   `json:"blocked"` // IDs of nodes that were removed from the swarm
}

func openRoster(path string) (*roster, error) {
	r := &roster{path: path, file: rosterFile{Members: map[uint64]string{}}}
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &r.file)
	}
	if err != nil {
		return nil, errkind.New(errkind.Refused, "the addresses of the swarm's managers cannot be read from %s: %v", path, err).WithHint(hintRejoin)
	}
	if r.file.Members == nil {
		r.file.Members = map[uint64]string{}
	}
	return r, nil
}

// members returns the addresses of all members, by raft ID.
func (r *roster) members() map[uint64]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.file.Members)
}

// addr returns a member's address, or "" if it is not known.
func (r *roster) addr(raftID uint64) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.file.Members[raftID]
}

// blocked reports whether a node was removed from the swarm. Its certificate is valid until it expires.
func (r *roster) blocked(nodeID string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.file.Blocked[nodeID]
}

// add adds members, or their new addresses.
func (r *roster) add(members []*api.RaftMember) error {
	return r.update(func(f *rosterFile) {
		for _, m := range members {
			if m != nil && m.RaftID != 0 && m.Addr != "" {
				f.Members[m.RaftID] = m.Addr
			}
		}
	})
}

// note adds the members among a swarm's nodes. If the list is the leader's, it forgets all others.
func (r *roster) note(nodes []*api.Node, complete bool) error {
	return r.update(func(f *rosterFile) {
		if complete {
			clear(f.Members)
		}
		for _, n := range nodes {
			if s := n.ManagerStatus; s.GetAddr() != "" {
				f.Members[s.RaftID] = s.Addr
			}
		}
	})
}

// change makes a committed change of membership.
func (r *roster) change(c *pb.ConfChange) error {
	if c.GetType() == pb.ConfChangeRemoveNode {
		return r.update(func(f *rosterFile) { delete(f.Members, c.GetNodeId()) })
	}
	m, err := decodeMember(c)
	if err != nil {
		return err
	}
	return r.add([]*api.RaftMember{m})
}

// restore takes over what is in a snapshot. It keeps members that are not in there: the snapshot may be older than they are, and the answer to
// it must reach them.
func (r *roster) restore(s *api.Snapshot) error {
	if err := r.update(func(f *rosterFile) {
		for _, id := range s.Membership.Removed {
			delete(f.Members, id)
		}
	}); err != nil {
		return err
	}
	for _, c := range s.Store.Clusters {
		if err := r.block(c); err != nil {
			return err
		}
	}
	return r.add(s.Membership.Members)
}

// observe looks for removed nodes in changes of objects.
func (r *roster) observe(actions []api.StoreAction) error {
	for i := range actions {
		if err := r.block(actions[i].GetCluster()); err != nil {
			return err
		}
	}
	return nil
}

func (r *roster) block(c *api.Cluster) error {
	if c == nil {
		return nil
	}
	return r.update(func(f *rosterFile) {
		f.Blocked = map[string]bool{}
		for id := range c.BlacklistedCertificates {
			f.Blocked[id] = true
		}
	})
}

// update changes the file if fn changes something.
func (r *roster) update(fn func(*rosterFile)) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := rosterFile{Members: maps.Clone(r.file.Members), Blocked: maps.Clone(r.file.Blocked)}
	fn(&next)
	if maps.Equal(next.Members, r.file.Members) && maps.Equal(next.Blocked, r.file.Blocked) {
		return nil
	}
	data, err := json.MarshalIndent(next, "", "  ")
	if err == nil {
		err = durable.WriteFile(r.path, append(data, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write the addresses of the swarm's managers: %w", err)
	}
	r.file = next
	return nil
}
