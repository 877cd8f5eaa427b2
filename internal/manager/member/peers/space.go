package peers

import (
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/manual"
	"holdfast/manager/state"
)

// diskOf returns a function that measures the file system of a directory. One that lacks inodes counts as full.
func diskOf(dir string) func() (free, size uint64, err error) {
	return func() (free, size uint64, err error) {
		var d unix.Statfs_t
		err = unix.Statfs(dir, &d)
		block := uint64(d.Frsize) //nolint:gosec // not negative
		if lacksInodes(&d) {
			d.Bavail = 0
		}
		return d.Bavail * block, d.Blocks * block, err
	}
}

// reservedInodes is how many files the log may still create after its disk has begun to count as full.
const reservedInodes = 16

// lacksInodes ignores file systems that allocate inodes on demand, such as Btrfs. They report a total of 0.
func lacksInodes(d *unix.Statfs_t) bool { return d.Files > 0 && d.Ffree < reservedInodes }

// LacksInodes reports whether the file system of a directory has hardly any free inodes.
func LacksInodes(dir string) bool {
	var d unix.Statfs_t
	return unix.Statfs(dir, &d) == nil && lacksInodes(&d)
}

// rootBytes returns how much this process can write to the file system of a directory once that counts as full.
func rootBytes(dir string) uint64 {
	var d unix.Statfs_t
	switch {
	case unix.Statfs(dir, &d) != nil:
		return 0
	case lacksInodes(&d): // the files that exist can still grow
		return d.Bavail * uint64(d.Frsize) //nolint:gosec // not negative
	case os.Geteuid() != 0 || d.Type != unix.EXT4_SUPER_MAGIC:
		return 0
	}

	// ext4 counts some blocks as free that it keeps even from root.
	const keptShare, maxKeptBlocks = 50, 4096
	others := d.Bavail + min(d.Blocks/keptShare, maxKeptBlocks)
	return (d.Bfree - min(d.Bfree, others)) * uint64(d.Frsize) //nolint:gosec // not negative
}

// diskState returns this manager's part of its report, or nil if it is unknown.
func (m *Member) diskState() *holdfast.DiskState {
	s := m.Node.Space()
	if s.Needed == 0 {
		return nil
	}
	disk := &holdfast.DiskState{FreeBytes: s.Free, NeededBytes: s.Needed}
	if s.IsShort() { // every write calls this function, and should need no system call otherwise
		disk.RootBytes, disk.LacksInodes = rootBytes(m.dir), LacksInodes(m.dir)
	}
	return disk
}

// admitWrite refuses the changes of a user's transaction if they add data while the cluster lacks space. The space that is left must last
// for the cleanup, and for what keeps the cluster running.
func (m *Member) admitWrite(request state.Request, changes []state.Change) error {
	if isFromUser := request.Origin != holdfast.Origin_ORIGIN_UNKNOWN; !isFromUser {
		return nil
	}
	short := m.shortMajority(func(*holdfast.DiskState) bool { return false })
	if short == nil {
		return nil
	}

	// Leases may use half of the reserve. Any small item with a time to live looks like one, so they could fill the disk.
	admitsLeases := m.shortMajority(func(d *holdfast.DiskState) bool { return d.FreeBytes >= m.Node.Space().Reserve/2 }) == nil
	if m.shortMajority(demandOf(request, changes, admitsLeases).fits) == nil {
		return nil
	}

	names := strings.Join(short, ", ")
	return errkind.New(errkind.Limit, "the cluster accepts no new data, because these managers lack disk space: %s", names).
		WithHint("free space on their disks, or remove objects and compact the history; see %s",
			manual.Section("A disk is full", "operate/runbooks.md"))
}

// shortMajority returns the voters that lack space if those that have it, and are running, are no quorum. Otherwise it returns nil.
// suffices decides for the disks on which the next snapshot does not fit.
func (m *Member) shortMajority(suffices func(*holdfast.DiskState) bool) (hostnames []string) {
	voters, withSpace := 0, 0
	for _, p := range m.Store.Applied().Peers {
		if p.Learner {
			continue
		}
		voters++
		switch disk, isRunning := m.diskOfPeer(p.RaftID); {
		case disk.GetFreeBytes() < disk.GetNeededBytes() && !suffices(disk):
			name := p.Hostname
			if disk.LacksInodes {
				name += " (no free inodes)"
			}
			hostnames = append(hostnames, name)
		case isRunning:
			withSpace++
		}
	}
	if withSpace > voters/2 {
		return nil
	}
	return hostnames
}

// diskOfPeer returns what a manager has last reported about its disk, or nil.
func (m *Member) diskOfPeer(raftID uint64) (_ *holdfast.DiskState, isRunning bool) {
	if raftID == m.RaftID {
		return m.diskState(), true
	}
	h, _ := m.Transport.Heard(raftID)
	return h.Upkeep.GetDisk(), time.Since(h.At) <= silence
}
