// Package upgradetest has a database of cb51c7d, for the tests of both dialects.
package upgradetest

import (
	_ "embed" // for Dump
	"testing"

	"holdfast/contrib/release/driver"
)

// Dump has the statements that create the database in SQLite.
//
//go:embed testdata/cb51c7d.sql
var Dump string

// Check checks that the records of Dump can be read, and that a later driver can add one that the old tables would refuse.
func Check(t *testing.T, open func() driver.Driver) {
	t.Helper()
	d := open()
	var last driver.Record
	for i, status := range []driver.Status{driver.StatusSuperseded, driver.StatusDeployed} {
		var err error
		key := driver.Key{Namespace: "stacks-edzxnbl4hroui1305qecux3k5", Name: "shop", Revision: int64(i + 1)}
		last, err = d.Get(t.Context(), key) // Get checks the digest
		if err != nil || last.Status != status || last.Labels["actor"] != "operator" || len(last.Body) == 0 {
			t.Fatalf("revision %d: %+v, %v", i+1, last.Head, err)
		}
	}
	last.Key.Revision++
	if head, err := open().Create(t.Context(), last); err != nil || head.Version <= last.Version {
		t.Errorf("a second deployed revision, after version %d: %+v, %v", last.Version, head, err)
	}
}
