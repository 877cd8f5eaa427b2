package recovery

import (
	"errors"
	"fmt"
	"time"

	"filippo.io/age"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/id"
	"holdfast/internal/shell"
	"holdfast/manager/backup"
	"holdfast/manager/internal/listen"
	"holdfast/manager/internal/statedir"
	"holdfast/manager/state/store"
)

// Restore creates a new incarnation of a cluster from a backup.
func Restore(stateDir, addr, hostname, file string, with []age.Identity, o Options, agree Agree) (kept Kept, err error) {
	if o.Force && o.Trial {
		return kept, errkind.Field("--trial", "cannot be used with --force, because a trial restore stops no other managers")
	}
	if err := listen.CheckAddress("--advertise-remote-api", addr); err != nil {
		return kept, err
	}
	err = statedir.Create(stateDir, statedir.Restore, func(dir *statedir.Dir) error {
		s, at, err := ReadBackup(file, with)
		if err != nil {
			return err
		}
		cluster, err := restorable(s, file)
		if err != nil {
			return err
		}
		r, err := plan(s, cluster, o, 0)
		if err != nil {
			return err
		}
		defer func() { kept = r.Kept }()
		r.At = at
		if r.Services, err = keptServices(s.Root()); err != nil {
			return err
		}
		if err := agree(r.Kept); err != nil {
			return err
		}
		r.NodeID = id.New()
		if err := r.begin(); err != nil {
			return err
		}
		if _, err := furnish(dir, r.cluster, r.NodeID); err != nil {
			return err
		}
		return r.write(dir.Raft(), addr, hostname)
	})
	return kept, err
}

// restorable returns the cluster object of a backup, unless Holdfast cannot go on from it.
func restorable(s *store.MemoryStore, file string) (*api.Cluster, error) {
	clusters, err := store.Clusters.FindAll(s.Root(), store.All())
	switch {
	case err != nil:
		return nil, err
	case len(clusters) != 1:
		return nil, errkind.New(errkind.Invalid, "%s contains %d cluster objects, expected 1", file, len(clusters)).
			WithHint("use another backup")
	case clusters[0].Follows != "":
		return nil, errkind.New(errkind.Refused, "%s is a follower's backup of a Docker swarm, "+
			"and cannot be restored as a Holdfast cluster", file).
			WithHint("recreate the swarm with: managerd export-swarm %s /var/lib/docker/swarm", shell.QuoteFile(file))
	}
	return clusters[0], nil
}

// ReadBackup loads a whole backup, and checks it. It also returns when the backup was made.
func ReadBackup(file string, with []age.Identity) (_ *store.MemoryStore, at time.Time, err error) {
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
