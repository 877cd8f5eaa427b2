package sqlite_test

import (
	"path/filepath"
	"testing"

	"holdfast/contrib/release/driver"
	"holdfast/contrib/release/driver/sql/internal/upgradetest"
	"holdfast/contrib/release/driver/sql/sqlite"
)

func TestUpgrade(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	exec(t, raw(t, path), upgradetest.Dump)
	upgradetest.Check(t, func() driver.Driver { return open(t, sqlite.Options{Path: path}) })
}
