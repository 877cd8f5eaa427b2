package postgres_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"holdfast/internal/testsupport/prereq"
)

// server is a PostgreSQL server on a unix socket in a temporary folder.
type server struct {
	Dir string // of the socket

	bin  string // folder of its programs
	data string
	as   *syscall.Credential
	cmd  *exec.Cmd
}

// programs returns the folder of PostgreSQL's programs, of the newest version if there are several.
func programs() (string, error) {
	var folders []string
	if out, err := exec.Command("pg_config", "--bindir").Output(); err == nil {
		folders = append(folders, string(bytes.TrimSpace(out)))
	}
	installed, err := filepath.Glob("/usr/lib/postgresql/*/bin")
	if err != nil {
		return "", err
	}
	slices.Reverse(installed)
	folders = append(folders, installed...)
	if path, err := exec.LookPath("initdb"); err == nil {
		folders = append(folders, filepath.Dir(path))
	}
	for _, folder := range folders {
		if isProgram(folder, "initdb") && isProgram(folder, "postgres") {
			return folder, nil
		}
	}
	return "", errors.New("found no initdb and postgres, neither where pg_config points nor in /usr/lib/postgresql " +
		"nor in PATH")
}

func isProgram(folder, name string) bool {
	info, err := os.Stat(filepath.Join(folder, name))
	return err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
}

// startServer starts a server with an empty database until the test ends, or skips the test if there is
// no PostgreSQL.
func startServer(t testing.TB) *server {
	t.Helper()
	bin, err := programs()
	prereq.Need(t, err, "scripts/postgres installs PostgreSQL")
	dir := shortDir(t)
	s := &server{bin: bin, Dir: dir, data: filepath.Join(dir, "data")}
	if os.Geteuid() == 0 { // PostgreSQL refuses to run as root
		s.as = ordinaryUser(t)
		if err := os.Chown(dir, int(s.as.Uid), int(s.as.Gid)); err != nil {
			t.Fatal(err)
		}
	}
	s.init(t)
	s.Restart(t)
	t.Cleanup(func() { s.Stop(t, syscall.SIGINT) })
	return s
}

// shortDir returns a temporary folder that another user can enter.
func shortDir(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	const socket = "/.s.PGSQL.5432"
	if len(dir)+len(socket) > 107 {
		prereq.Need(t, fmt.Errorf("the path of a socket in %s would be too long", dir), "set TMPDIR to a shorter one")
	}
	if err := os.Chmod(filepath.Dir(dir), 0o711); err != nil { //nolint:gosec // others must pass through
		t.Fatal(err)
	}
	return dir
}

func ordinaryUser(t testing.TB) *syscall.Credential {
	t.Helper()
	for _, name := range []string{"postgres", "nobody"} {
		u, err := user.Lookup(name)
		if err != nil {
			continue
		}
		uid, uidErr := strconv.ParseUint(u.Uid, 10, 32)
		gid, gidErr := strconv.ParseUint(u.Gid, 10, 32)
		if err := errors.Join(uidErr, gidErr); err != nil {
			t.Fatal(err)
		}
		return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	}
	prereq.Need(t, errors.New("PostgreSQL does not run as root"), "add a user postgres or nobody")
	return nil
}

func (s *server) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(s.bin, program), args...)
	cmd.Dir = s.Dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C", "TZ=UTC"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.as, Pdeathsig: syscall.SIGQUIT}
	return cmd
}

// init creates the database, if possible with a collation that does not order text by bytes.
func (s *server) init(t testing.TB) {
	t.Helper()
	args := []string{"-D", s.data, "-U", "holdfast", "-A", "trust", "-E", "UTF8", "--no-sync", "--locale=C"}
	out, err := s.command(t.Context(), "initdb", append(args, "--locale-provider=icu", "--icu-locale=en")...).CombinedOutput()
	if err == nil {
		return
	}
	t.Logf("without ICU: %s", out)
	if err := os.RemoveAll(s.data); err != nil {
		t.Fatal(err)
	}
	if out, err := s.command(t.Context(), "initdb", args...).CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
}

// Restart starts a stopped server and waits until it answers.
func (s *server) Restart(t testing.TB) {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	s.cmd = s.command(context.Background(), "postgres", "-D", s.data, "-k", s.Dir, "-F",
		"-c", "listen_addresses=", "-c", "max_connections=60", "-c", "shared_buffers=16MB")
	s.cmd.Stdout, s.cmd.Stderr = log, log
	err = s.cmd.Start()
	log.Close() //nolint:errcheck,gosec // the server has a descriptor of its own
	if err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		c, err := pgx.Connect(t.Context(), s.DSN(""))
		if err == nil {
			if err := c.Close(t.Context()); err != nil {
				t.Fatal(err)
			}
			return
		}
		if time.Now().After(deadline) {
			text, readErr := os.ReadFile(log.Name())
			t.Fatalf("PostgreSQL does not answer: %v\n%s%v", err, text, readErr)
		}
	}
}

// Stop stops the server: SIGINT shuts it down cleanly, SIGQUIT is a crash.
func (s *server) Stop(t testing.TB, signal syscall.Signal) {
	t.Helper()
	if s.cmd.ProcessState != nil {
		return
	}
	if err := s.cmd.Process.Signal(signal); err != nil {
		t.Error(err)
	}
	if err := s.cmd.Wait(); err != nil && signal == syscall.SIGINT {
		t.Errorf("postgres: %v", err)
	}
}

// DSN returns the connection string for a schema, or for the default one.
func (s *server) DSN(schema string) string { return dsn(s.Dir, schema) }

// dsn returns the connection string of a server whose socket is in a folder.
func dsn(dir, schema string) string {
	text := fmt.Sprintf("host=%s port=5432 user=holdfast dbname=postgres connect_timeout=60", dir)
	if schema != "" {
		text += " search_path=" + schema
	}
	return text
}

// connect opens a connection without the driver.
func (s *server) connect(t testing.TB) *pgx.Conn {
	t.Helper()
	c, err := pgx.Connect(t.Context(), s.DSN(""))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Exec executes a statement.
func (s *server) Exec(t testing.TB, statement string, args ...any) {
	t.Helper()
	c := s.connect(t)
	_, err := c.Exec(t.Context(), statement, args...)
	if err := errors.Join(err, c.Close(t.Context())); err != nil {
		t.Fatalf("%s: %v", statement, err)
	}
}

// Count returns the number that a query yields.
func (s *server) Count(t testing.TB, query string) int {
	t.Helper()
	c := s.connect(t)
	var n int
	err := c.QueryRow(t.Context(), query).Scan(&n)
	if err := errors.Join(err, c.Close(t.Context())); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return n
}

// Hold executes a statement in a transaction that stays open until the returned function is called.
func (s *server) Hold(t testing.TB, statement string) (release func()) {
	t.Helper()
	c := s.connect(t)
	tx, err := c.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Exec(t.Context(), statement); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := errors.Join(tx.Rollback(t.Context()), c.Close(t.Context())); err != nil {
			t.Error(err)
		}
	}
}
