// Package incarnation keeps two incarnations of a cluster from serving side by side.
//
// A restore or a forced new cluster begins a new incarnation. Managers show their standing to members that are silent, and to the managers
// of earlier incarnations. When two incarnations meet, both apply the same rule, and the one that yields stops until a person reinstates
// it.
package incarnation

import (
	"errors"
	"fmt"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/manager/state/store"
)

const (
	// maxSkew is how far the time of a standing may be from this manager's. An old one must not stop managers that were reinstated since.
	maxSkew = time.Hour
	// maxLineage keeps a standing within the size that callers without a certificate may send.
	maxLineage = 20
)

// met is the standing of another manager, whose signature was checked.
type met struct {
	*holdfast.Standing
	// laterRoot is set if the other has replaced this manager's root, and so believes nothing that this one says.
	laterRoot bool
}

func sign(c *api.Cluster, s *holdfast.Standing) (*holdfast.SignedStanding, error) {
	data, err := s.Marshal()
	if err != nil {
		return nil, err
	}
	signature, err := (&ca.Root{Certificate: c.RootCA.CACert, Key: c.RootCA.CAKey}).Sign(data)
	return &holdfast.SignedStanding{
		Standing: data, Signature: signature, Root: c.RootCA.CACert, Lineage: ca.Newest(certificates.Lineage(c), maxLineage),
	}, err
}

// open returns a standing that a manager of this cluster has signed. The certificate of a manager is not enough for that: it can be read
// from the disk of one that was removed.
func open(c *api.Cluster, signed *holdfast.SignedStanding, now time.Time) (met, error) {
	if err := ca.CheckDescent(signed.Root, signed.Lineage, c.RootCA.CACert); err != nil {
		return met{}, err
	}
	if err := ca.CheckSigned(signed.Root, signed.Standing, signed.Signature); err != nil {
		return met{}, err
	}
	other := met{Standing: &holdfast.Standing{}}
	if err := other.Unmarshal(signed.Standing); err != nil {
		return met{}, err
	}
	if other.ClusterID != c.ID || now.Sub(store.Time(other.At)).Abs() > maxSkew {
		return met{}, errors.New("the peer's incarnation status is for another cluster, or is too old")
	}
	other.laterRoot = ca.CheckSigned(c.RootCA.CACert, signed.Standing, signed.Signature) != nil
	return other, nil
}

// yields returns why a manager must stop after it has met another, or "" if it goes on.
func yields(own *holdfast.Standing, other met) string {
	switch {
	case own.Incarnation == other.Incarnation:
	case other.laterRoot:
		if other.Serving {
			return fmt.Sprintf("another incarnation of the cluster is running at %s, and has rotated the root CA that this manager uses",
				other.Addr)
		}
	case own.Incarnation < other.Incarnation:
		if !outlasts(own, other.Standing) {
			return fmt.Sprintf("a restore or force-new-cluster%s started a new incarnation of the cluster at %s, without this manager",
				since(other.Standing), other.Addr)
		}
	case outlasts(other.Standing, own):
		return fmt.Sprintf("the manager at %s still had a quorum when restore or force-new-cluster was run on this manager%s "+
			"without --force",
			other.Addr, since(own))
	}
	return ""
}

// outlasts reports whether an earlier incarnation goes on in spite of a later one.
func outlasts(earlier, later *holdfast.Standing) bool {
	return !later.Forced && servedAt(earlier, store.Time(later.RefoundedAt))
}

// servedAt reports whether a manager had a quorum at a time.
func servedAt(s *holdfast.Standing, at time.Time) bool {
	for i, p := range s.Served {
		lasts := s.Serving && i == len(s.Served)-1 // the time may be from a clock that is ahead
		if t := at.UnixMicro(); p.GetFrom() <= t && (t <= p.GetUntil() || lasts) {
			return true
		}
	}
	return false
}

func since(s *holdfast.Standing) string {
	if s.RefoundedAt == nil {
		return ""
	}
	return " (" + store.Time(s.RefoundedAt).UTC().Format(time.RFC3339) + ")"
}
