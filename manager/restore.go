package manager

import (
	"errors"
	"fmt"
	"time"

	"filippo.io/age"

	"holdfast/api"
	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/manager/backup"
	"holdfast/manager/state/store"
)

// Restore creates a new incarnation of a cluster from a backup, in an empty state folder. Its only member is the manager that is started there
// later, at addr. It fails with errkind.Exists if the folder is not empty.
func Restore(stateDir, addr, hostname, file string, with []age.Identity, agree Agree) (kept Kept, err error) {
	if err := checkAddress("--advertise-remote-api", addr); err != nil {
		return kept, err
	}
	dir, err := openStateDir(stateDir)
	if err != nil {
		return kept, err
	}
	defer func() { err = errors.Join(err, dir.close()) }()
	if err := dir.checkEmpty(); err != nil {
		return kept, err
	}
	s, at, err := readBackup(file, with)
	if err != nil {
		return kept, err
	}
	cluster, err := restorable(s, file)
	if err != nil {
		return kept, err
	}
	kept = keeps(s, cluster)
	kept.At = at
	if kept.Services, err = keptServices(s.Root()); err != nil {
		return kept, err
	}
	if err := agree(kept); err != nil {
		return kept, err
	}
	defer func() {
		if err != nil { // leave the folder empty, so that it can be tried again
			err = errors.Join(err, dir.forget())
		}
	}()
	if kept.NodeID, err = dir.nodeID(); err != nil {
		return kept, err
	}
	key, _, err := ca.NewRequest()
	if err != nil {
		return kept, err
	}
	certificate, err := signOwn(cluster, kept.NodeID, key, time.Now())
	if err != nil {
		return kept, err
	}
	if err := dir.setCertificate(certificate); err != nil {
		return kept, err
	}
	keys, err := newVault(dir.keys())
	if err != nil {
		return kept, err
	}
	return kept, refound(dir.raft(keys.keys), s, kept, addr, hostname)
}

// restorable returns the cluster object of a backup, unless Holdfast cannot go on from it.
func restorable(s *store.MemoryStore, file string) (*api.Cluster, error) {
	clusters, err := store.Clusters.FindAll(s.Root(), store.All())
	switch {
	case err != nil:
		return nil, err
	case len(clusters) != 1:
		return nil, errkind.New(errkind.Invalid, "%s has %d cluster objects, and not one", file, len(clusters)).WithHint("use another backup")
	case clusters[0].Follows != "":
		return nil, errkind.New(errkind.Refused, "%s is a backup of a cluster that follows a Docker swarm, which has the engines", file).
			WithHint("start the swarm again with: managerd export-swarm %s /var/lib/docker/swarm", file)
	}
	return clusters[0], nil
}

// readBackup loads a whole backup, and checks it. It also returns when the backup was made.
func readBackup(file string, with []age.Identity) (_ *store.MemoryStore, at time.Time, err error) {
	f, err := backup.Open(file, with...)
	if err != nil {
		return nil, at, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	s, err := store.New(store.Options{ClusterID: f.Header.ClusterID})
	if err != nil {
		return nil, at, err
	}
	if err := s.Restore(f); err != nil {
		return nil, at, fmt.Errorf("%s: %w", file, err)
	}
	return s, store.Time(f.Header.At), nil
}
