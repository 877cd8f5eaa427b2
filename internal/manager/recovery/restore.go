package recovery

import (
	"errors"
	"fmt"
	"time"

	"filippo.io/age"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/hostaddr"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/model/backupfile"
	"holdfast/internal/model/id"
	"holdfast/manager/state/store"
)

// Restore creates a new incarnation of a cluster from a backup. If addr is empty, it chooses the manager's address.
func (o Options) Restore(stateDir, addr, hostname, file string, with []age.Identity, agree Agree) (kept Kept, err error) {
	if o.Force && o.Trial {
		return kept, errkind.Field("--trial", "cannot be used with --force, because a trial restore stops no other managers")
	}
	if err := listen.CheckAddress("--advertise-remote-api", addr); err != nil && addr != "" {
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
		r.At, r.Addr = at, addr
		if addr == "" {
			if r.Addr, err = chooseAddr(r.Others, o.Trial); err != nil {
				return err
			}
		}
		if r.Services, err = keptServices(s.Root()); err != nil {
			return err
		}
		if err := agree.ask(r.Kept); err != nil {
			return err
		}
		r.NodeID = id.New()
		if err := r.begin(); err != nil {
			return err
		}
		if _, err := furnish(dir, r.cluster, r.NodeID); err != nil {
			return err
		}
		return r.write(dir.Raft(), r.Addr, hostname)
	})
	return kept, err
}

// chooseAddr returns the address of a former manager if this machine has it, because engines look for managers only at the addresses that
// they know. No engine must find a trial copy.
func chooseAddr(former []holdfast.Peer, isTrial bool) (string, error) {
	const defaultAddr = ":" + hostaddr.DefaultPort
	if isTrial || len(former) == 0 {
		return listen.Advertised(defaultAddr)
	}
	for _, p := range former {
		if hostaddr.IsOwn(hostaddr.Host(p.Addr)) {
			return p.Addr, nil
		}
	}
	if hostaddr.CheckListen(defaultAddr) != nil { // after a takeover, the manager engines have the default port
		return listen.Advertised(":" + hostaddr.Port(former[0].Addr))
	}
	return listen.Advertised(defaultAddr)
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
			WithHint("recreate the swarm with: managerd export-swarm %s /var/lib/docker/swarm", display.ShellFile(file))
	}
	return clusters[0], nil
}

// ReadBackup loads a whole backup, and checks it. It also returns when the backup was made.
func ReadBackup(file string, with []age.Identity) (_ *store.MemoryStore, at time.Time, err error) {
	f, err := backupfile.Open(file, with...)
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
