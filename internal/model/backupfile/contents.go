package backupfile

import (
	"errors"
	"fmt"
	"io"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
)

// Contents describes what is in a backup.
type Contents struct {
	Objects   map[holdfast.Kind]int // number of objects of each kind
	Revisions int                   // that can be read, back from the newest one
	Versions  int                   // of specs that were replaced or removed
	Requests  int
	Members   int
	Addrs     []string // of the members
	Follows   string   // ID of the Docker swarm that the cluster follows, or ""
}

// ReadAll reads the rest of a backup and checks it. It passes each object to object, unless that is nil.
func (r *Reader) ReadAll(object func(kinds.Object) error) (*Contents, error) {
	c, all := &Contents{Objects: map[holdfast.Kind]int{}}, kinds.All()
	for {
		section, record, err := r.Next()
		if errors.Is(err, io.EOF) {
			return c, nil
		}
		if err != nil {
			return nil, err
		}
		switch section {
		case SectionHeader:
			err = c.addHeader(r.Header, record)
		case SectionObjects:
			var o kinds.Object
			o, err = c.addObject(all, record)
			if err == nil && object != nil {
				err = object(o)
			}
		case SectionLog:
			var l holdfast.LogRecord
			if err = l.Unmarshal(record); err != nil {
				err = damaged("its change log cannot be decoded: %v", err)
			} else if l.Transaction != nil { // else it continues the record before
				c.Revisions++
			}
		case SectionVersions:
			c.Versions++
		case SectionRequests:
			c.Requests++
		}
		if err != nil {
			return nil, err
		}
	}
}

func (c *Contents) addHeader(b holdfast.BackupHeader, record []byte) error {
	var h holdfast.SnapshotHeader
	if err := h.Unmarshal(record); err != nil {
		return damaged("%v", err)
	}
	if h.ClusterID != b.ClusterID || h.Revision != b.Revision {
		return damaged("it contains revision %d of cluster %s, but its header says revision %d of cluster %s",
			h.Revision, h.ClusterID, b.Revision, b.ClusterID)
	}
	c.Members = len(h.Peers)
	for _, p := range h.Peers {
		c.Addrs = append(c.Addrs, p.Addr)
	}
	return nil
}

func (c *Contents) addObject(all []*kinds.Kind, record []byte) (kinds.Object, error) {
	var stored holdfast.StoredObject
	if err := stored.Unmarshal(record); err != nil {
		return nil, damaged("%v", err)
	}
	k := kinds.Of(all, stored.Kind)
	if k == nil {
		return nil, damaged("object %s has kind %d, which this version does not know", stored.ID, stored.Kind)
	}
	o := k.New()
	m, ok := o.(interface{ Unmarshal(data []byte) error })
	if !ok {
		return nil, fmt.Errorf("%T cannot be decoded", o)
	}
	if err := m.Unmarshal(stored.Object); err != nil {
		return nil, damaged("%s %s: %v", k.Noun, stored.ID, err)
	}
	c.Objects[stored.Kind]++
	if swarm, ok := o.(*api.Swarm); ok {
		c.Follows = swarm.ID
	}
	return o, nil
}
