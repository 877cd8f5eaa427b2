package peers

import (
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/store"
)

// diskOf returns a function that measures the file system of a directory.
func diskOf(dir string) func() (free, size uint64, err error) {
	return func() (free, size uint64, err error) {
		var d unix.Statfs_t
		err = unix.Statfs(dir, &d)
		block := uint64(d.Frsize) //nolint:gosec // not negative
		return d.Bavail * block, d.Blocks * block, err
	}
}

// diskState returns this manager's part of its report, or nil if it is unknown.
func (m *Member) diskState() *holdfast.DiskState {
	s := m.Node.Space()
	if s.Needed == 0 {
		return nil
	}
	return &holdfast.DiskState{FreeBytes: s.Free, NeededBytes: s.Needed}
}

// admitWrite refuses the changes of a user's transaction if they add data while the cluster lacks space. The space that is left must last
// for the cleanup, and for what keeps the cluster running.
func (m *Member) admitWrite(request state.Request, changes []state.Change) error {
	if isFromUser := request.Origin != holdfast.Origin_ORIGIN_UNKNOWN; !isFromUser {
		return nil
	}
	short := m.shortMajority(raft.Space.IsShort)
	if short == nil {
		return nil
	}
	// Leases may use half of the reserve. Any small item with a time to live looks like one, so they could fill the disk.
	isExhausted := func(s raft.Space) bool { return s.IsShort() && s.Free < m.Node.Space().Reserve/2 }
	if admitsLeases := m.shortMajority(isExhausted) == nil; !addsData(changes, admitsLeases) {
		return nil
	}
	names := strings.Join(short, ", ")
	return errkind.New(errkind.Limit, "the cluster accepts no new data, because these managers lack disk space: %s", names).
		WithHint(`free space on their disks, or remove objects and compact the history; see "A disk is full" in operate/runbooks.md`)
}

// shortMajority returns the voters that lack space if those that have it, and are running, are no quorum. Otherwise it returns nil.
func (m *Member) shortMajority(lacks func(raft.Space) bool) (hostnames []string) {
	voters, withSpace := 0, 0
	for _, p := range m.Store.Applied().Peers {
		if p.Learner {
			continue
		}
		voters++
		isRunning, space := true, m.Node.Space()
		if p.RaftID != m.RaftID {
			h, _ := m.Transport.Heard(p.RaftID)
			isRunning = time.Since(h.At) <= silence
			space = raft.Space{Free: h.Upkeep.GetDisk().GetFreeBytes(), Needed: h.Upkeep.GetDisk().GetNeededBytes()}
		}
		switch {
		case lacks(space):
			hostnames = append(hostnames, p.Hostname)
		case isRunning:
			withSpace++
		}
	}
	if withSpace > voters/2 {
		return nil
	}
	return hostnames
}

// addsData reports whether a transaction writes more of the users' data than it removes. An update counts in full, since the history keeps
// the old version.
func addsData(changes []state.Change, admitsLeases bool) bool {
	balance := 0
	for _, c := range changes {
		switch {
		case c.New == nil:
			balance -= c.Old.Size()
		case !keepsClusterRunning(c.New, admitsLeases):
			balance += c.New.Size()
		}
	}
	return balance > 0
}

// keepsClusterRunning reports whether an object is needed for membership, access, containers, or the sessions and elections of programs.
func keepsClusterRunning(o state.Object, admitsLeases bool) bool {
	switch o := o.(type) {
	case *api.Cluster, *api.Node, *api.Task, *api.Extension:
		return true
	case *api.Resource:
		return admitsLeases && store.IsLease(o)
	}
	return false
}
