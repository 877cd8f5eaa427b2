package postgres_test

import (
	"strings"
	"testing"

	"holdfast/contrib/release/driver"
	"holdfast/contrib/release/driver/sql/internal/upgradetest"
	"holdfast/contrib/release/driver/sql/postgres"
)

func testUpgrade(t *testing.T, s *server) {
	schema := newSchema(t, s)
	dump := strings.NewReplacer("BLOB", "BYTEA", "BINARY", `"C"`, ",X'", `,'\x`).Replace(upgradetest.Dump)
	s.Exec(t, "SET search_path TO "+schema+";\n"+dump)
	upgradetest.Check(t, func() driver.Driver { return open(t, postgres.Options{DSN: s.DSN(schema)}) })
}
