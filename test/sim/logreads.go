package sim

import (
	"io"

	"holdfast/manager/state/raft/storage"
)

// flakyDisk is a machine's disk as its process sees it. Some reads of old entries return damaged data. The file itself stays
// intact, since a member that crashed before it had replaced the file could not start again.
type flakyDisk struct {
	storage.FS
	machine *machine
}

// Open implements storage.FS.
func (d flakyDisk) Open(path string) (storage.File, error) {
	f, err := d.FS.Open(path)
	if err != nil {
		return nil, err
	}
	return flakyFile{f, d.machine}, nil
}

type flakyFile struct {
	storage.File
	machine *machine
}

// ReadAt implements io.ReaderAt. Only the reader of old entries calls it.
func (f flakyFile) ReadAt(p []byte, offset int64) (int, error) {
	m := f.machine
	n, err := f.File.ReadAt(p, offset)
	if m.proc == nil { // the checks of a start read the log, too
		return n, err
	}
	m.stats.LogReads++
	if err != nil || m.calm || !m.chance(m.profile.damagedReads) {
		return n, err
	}
	m.stats.DamagedReads++
	m.tracef("n%d reads a damaged part of its log", m.id)
	switch m.rng.IntN(3) {
	case 0:
		return 0, errDisk
	case 1:
		return n / 2, io.EOF
	}
	p[m.rng.IntN(n)] ^= 1 << m.rng.IntN(8)
	return n, nil
}
