package member

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"sync"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/host/durable"
)

// roster keeps the addresses of the swarm's managers on disk. Its methods may be called from any goroutine.
type roster struct {
	path string

	mu   sync.Mutex
	file rosterFile
}

type rosterFile struct {
	Members map[uint64]string `json:"members"` // addresses, by raft ID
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
		return nil, errkind.New(errkind.Refused, "the addresses of the swarm's managers cannot be read from %s: %v", path, err).
			WithHint(hintRejoin)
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

// note adds the members among a swarm's nodes. If the list is the leader's, it forgets all others.
func (r *roster) note(nodes []*api.Node, complete bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := rosterFile{Members: maps.Clone(r.file.Members)}
	if complete {
		clear(next.Members)
	}
	for _, n := range nodes {
		if s := n.ManagerStatus; s.GetAddr() != "" {
			next.Members[s.RaftID] = s.Addr
		}
	}
	if maps.Equal(next.Members, r.file.Members) {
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
