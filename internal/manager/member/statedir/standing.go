package statedir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"
)

// The files that say how a manager stands towards other incarnations of its cluster.
const (
	displacedFile = "displaced.json"
	servedFile    = "served.json"
)

// Displacement records that a manager has stopped in favour of another incarnation.
type Displacement struct {
	Addr   string `json:"addr"` // of a manager of that one
	Reason string `json:"reason"`
}

// Displaced returns why this manager must not start, or nil.
func (d *Dir) Displaced() (why *Displacement, err error) {
	err = d.read(displacedFile, &why)
	return why, err
}

// Displace keeps this manager from starting again.
func (d *Dir) Displace(why Displacement) error { return d.writeJSON(displacedFile, why) }

// Reinstate undoes Displace.
func (d *Dir) Reinstate() error { return d.remove(displacedFile) }

// Served lists the last times in which a manager had a quorum.
type Served struct {
	Incarnation uint64   `json:"incarnation"`
	Periods     []Period `json:"periods"` // the newest is last
}

// Period is a time in which a manager had a quorum.
type Period struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
}

// Served returns what SetServed and ExtendServed have recorded.
func (d *Dir) Served() (s Served, err error) {
	if err := d.read(servedFile, &s); err != nil || len(s.Periods) == 0 {
		return Served{}, err
	}
	info, err := os.Stat(d.file(servedFile))
	if err != nil {
		return Served{}, err
	}
	if last, at := &s.Periods[len(s.Periods)-1], info.ModTime(); at.Equal(changeMark(at)) && at.After(last.Until) {
		last.Until = at
	}
	return s, nil
}

// SetServed replaces the record.
func (d *Dir) SetServed(s Served) error { return d.writeJSON(servedFile, s) }

// ExtendServed moves the end of the last period. It only sets the time of the file, and does not wait for the disk.
func (d *Dir) ExtendServed(until time.Time) error {
	return os.Chtimes(d.file(servedFile), time.Time{}, changeMark(until))
}

// changeMark rounds a time down to milliseconds. That tells it from the time that the file gets when it is written or copied.
func changeMark(t time.Time) time.Time { return t.Truncate(time.Millisecond) }

// read decodes a file, if it exists.
func (d *Dir) read(name string, into any) error {
	data, err := os.ReadFile(d.file(name))
	if err == nil {
		err = json.Unmarshal(data, into)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("state directory: %s: %w", d.file(name), err)
	}
	return nil
}

func (d *Dir) writeJSON(name string, v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return d.write(name, append(data, '\n'))
}
