package swarmdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/errkind"
)

const (
	keyFile      = "certificates/swarm-node.key"
	snapshots    = "raft/snap-v3-encrypted"
	logs         = "raft/wal-v3-encrypted"
	snapshotName = "%016x-%016x.snap" // term and index
	logName      = "%016x-%016x.wal"  // sequence number and index

	// maxFile is the largest file that is read. The engine starts a new file of the log after 64 MiB.
	maxFile = 1 << 30
	// attempts is how often the directory is read if it looks incomplete: a running engine may remove a file before it is read.
	attempts = 5
)

// State is what a swarm's managers agree on, as far as one of them has it.
type State struct {
	NodeID    string // of the manager whose directory it is
	RaftID    uint64
	ClusterID string
	// Index and Term are those of the last change in Store.
	Index, Term uint64
	// Pending is the number of later entries in the log that this manager does not know to be committed. An engine notes that together with
	// the next entry, so the last change in a quiet swarm is often among them.
	Pending int
	Members []*api.RaftMember
	Removed []uint64 // Raft IDs of former members
	Store   *api.StoreSnapshot
	// Damage is not nil if the log could not be read to its end. Later changes are missing then.
	Damage error
}

// Read reads the directory of a swarm's manager, with all changes that it knows to be committed. dir is the engine's data root, or the folder
// swarm in it. unlockKey is only needed if autolock is on: without it, the error is ErrLocked. Read changes nothing and takes no lock, so it
// also works while the engine runs.
func Read(dir, unlockKey string) (*State, error) {
	if _, err := os.Stat(filepath.Join(dir, "swarm", keyFile)); err == nil {
		dir = filepath.Join(dir, "swarm")
	}
	file, err := readFile(filepath.Join(dir, keyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errkind.Naming(errNoManager(), "directory", dir)
	}
	if err != nil {
		return nil, err
	}
	keys, err := dataKeys(file, unlockKey)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, keyFile), err)
	}
	var state *State
	for range attempts {
		state, err = read(dir, keys)
		incomplete := errors.Is(err, fs.ErrNotExist) || errors.Is(err, errGap) || err == nil && state.Damage != nil
		if !incomplete {
			break
		}
	}
	return state, err
}

func read(dir string, keys []*[keySize]byte) (*State, error) {
	r := &replay{keys: keys, objects: newTables(&api.StoreSnapshot{})}
	if err := r.loadSnapshot(filepath.Join(dir, snapshots)); err != nil {
		return nil, err
	}
	damage, err := r.readLog(filepath.Join(dir, logs))
	if err != nil {
		return nil, err
	}
	if err := r.finish(); err != nil {
		return nil, err
	}
	s := &State{
		NodeID: r.self.NodeID, RaftID: r.self.RaftID, Index: r.index, Term: r.term, Pending: len(r.waiting), Members: r.members, Removed: r.removed,
		Store: r.objects.now, Damage: damage,
	}
	if len(s.Store.Clusters) != 1 {
		return nil, errkind.New(errkind.Refused, "the state in %s has %d clusters, not one", dir, len(s.Store.Clusters)).
			WithHint("if this manager has just joined, try again in a minute")
	}
	s.ClusterID = s.Store.Clusters[0].ID
	return s, nil
}

// loadSnapshot loads the newest snapshot that is complete, if there is any.
func (r *replay) loadSnapshot(dir string) error {
	names, err := list(dir, ".snap")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var broken error
	for _, name := range slices.Backward(names) {
		file, err := readFile(name)
		if err != nil {
			return err
		}
		snapshot, err := parseSnapshot(file)
		if err != nil { // the engine may be writing it
			broken = fmt.Errorf("%s: %w", name, err)
			continue
		}
		if err := r.restore(snapshot); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	}
	return errors.Join(err, broken)
}

// parseSnapshot reads a file with a checksum and a snapshot of Raft.
func parseSnapshot(file []byte) (*raftpb.Snapshot, error) {
	numbers, data, ok := parse(file, snapshotData)
	if !ok || len(data) == 0 || checksum(0, data) != uint32(numbers[1]) {
		return nil, errDamaged
	}
	s := &raftpb.Snapshot{}
	return s, proto.Unmarshal(data, s)
}

// readLog reads the files of the log. damage is why it ends before their end.
func (r *replay) readLog(dir string) (damage, err error) {
	names, err := list(dir, ".wal")
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return nil, errkind.New(errkind.NotFound, "%s contains no Raft log of a swarm manager", dir)
	}
	for _, name := range names {
		file, err := readFile(name)
		if err != nil {
			return nil, err
		}
		err = r.records(file)
		if errors.Is(err, errDamaged) {
			return fmt.Errorf("%s: %w, and changes after entry %d are missing", name, err, r.last()), nil
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil, nil
}

// list returns the paths of the files with an extension, in order.
func list(dir, extension string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	var all []string
	for _, e := range entries {
		if filepath.Ext(e.Name()) == extension {
			all = append(all, filepath.Join(dir, e.Name()))
		}
	}
	return all, err
}

func readFile(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxFile {
		return nil, errkind.New(errkind.Limit, "%s is not a regular file, or is larger than %d MiB", path, maxFile>>20)
	}
	return os.ReadFile(path)
}
