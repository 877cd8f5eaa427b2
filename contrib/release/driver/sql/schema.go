package sql

import (
	"context"
	"database/sql"
	"fmt"
	"strings"

	"holdfast/errkind"
)

const (
	// schemaVersion is the version of the tables. Raise it when they change: a database with another
	// version is refused.
	schemaVersion = 1
	schemaTable   = "holdfast_schema"
	// formerTable takes the place of schemaTable in a database that still needs the upgrade.
	formerTable = "holdfast_migrations"
)

// schema returns the statements that create the tables.
func schema(d Dialect) []string {
	types := strings.NewReplacer("{{text}}", d.Text, "{{bytes}}", d.Bytes)
	return []string{
		`CREATE TABLE holdfast_clock (
			id      BIGINT NOT NULL PRIMARY KEY CHECK (id = 1),
			version BIGINT NOT NULL
		)`,
		`INSERT INTO holdfast_clock (id, version) VALUES (1, 0)`,
		types.Replace(`CREATE TABLE holdfast_releases (
			namespace {{text}} NOT NULL,
			name      {{text}} NOT NULL,
			revision  BIGINT   NOT NULL CHECK (revision >= 0),
			kind      {{text}} NOT NULL,
			status    {{text}} NOT NULL,
			labels    {{text}} NOT NULL,
			created   BIGINT   NOT NULL,
			modified  BIGINT   NOT NULL,
			digest    {{text}} NOT NULL,
			size      BIGINT   NOT NULL,
			version   BIGINT   NOT NULL,
			PRIMARY KEY (namespace, name, revision)
		)`),
		types.Replace(`CREATE TABLE holdfast_bodies (
			namespace {{text}}  NOT NULL,
			name      {{text}}  NOT NULL,
			revision  BIGINT    NOT NULL,
			body      {{bytes}} NOT NULL,
			PRIMARY KEY (namespace, name, revision),
			FOREIGN KEY (namespace, name, revision)
				REFERENCES holdfast_releases (namespace, name, revision) ON DELETE CASCADE
		)`),
	}
}

// upgrade returns the statements that convert a database with formerTable. Its tables allow only one deployed revision, unless that is
// marked as an overlap.
func upgrade() []string {
	return []string{
		`DROP INDEX holdfast_releases_one_deployed`,
		`ALTER TABLE holdfast_releases DROP COLUMN overlap`,
		`DROP TABLE ` + formerTable,
	}
}

// prepare creates or upgrades the tables if necessary, in one transaction, and checks their version.
func (d *Driver) prepare(ctx context.Context) error {
	return d.transaction(ctx, func(tx *sql.Tx) error {
		if d.dialect.Lock != "" {
			if _, err := tx.ExecContext(ctx, d.dialect.Lock); err != nil {
				return err
			}
		}
		var tables int
		if err := tx.QueryRowContext(ctx, d.dialect.TableExists, schemaTable).Scan(&tables); err != nil {
			return err
		}
		if tables > 0 { // CREATE TABLE IF NOT EXISTS would need the privilege to create tables
			return d.checkSchema(ctx, tx)
		}
		if err := tx.QueryRowContext(ctx, d.dialect.TableExists, formerTable).Scan(&tables); err != nil {
			return err
		}
		verb, statements := "create", schema(d.dialect)
		if tables > 0 {
			verb, statements = "upgrade", upgrade()
		}
		statements = append(statements,
			`CREATE TABLE `+schemaTable+` (version BIGINT NOT NULL PRIMARY KEY)`,
			fmt.Sprintf(`INSERT INTO %s (version) VALUES (%d)`, schemaTable, schemaVersion))
		for _, statement := range statements {
			if _, err := tx.ExecContext(ctx, statement); err != nil {
				return fmt.Errorf("%s the tables: %w", verb, err)
			}
		}
		return nil
	})
}

func (d *Driver) checkSchema(ctx context.Context, tx *sql.Tx) error {
	var version int
	err := tx.QueryRowContext(ctx, `SELECT COALESCE(MAX(version), 0) FROM `+schemaTable).Scan(&version)
	if err != nil || version == schemaVersion {
		return err
	}
	return errkind.New(errkind.Refused, "its tables have version %d, but this program needs %d", version, schemaVersion).
		On(d.dialect.Name, "").WithHint("use the version of Holdfast that created the tables, or another database")
}
