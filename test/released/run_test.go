package released

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/rogpeppe/go-internal/testscript"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/testsupport/registrytest"
	"holdfast/test/testcluster"
	"holdfast/test/workers"
)

// result is what a command has done.
type result struct {
	command command
	code    int
	stderr  string // only explains a failure of the test
	output  values // empty if the command prints prose, or if the controllers are on
	objects values
}

// run is one run of a script.
type run struct {
	t       *testing.T
	script  *script
	manager *testcluster.Member
	schema  *schema
	names   *names
	results []result
	last    state // after the last command
	changes int   // the number of commands that have changed objects

	engine   *workers.Worker // nil until the script asks for one
	registry registrytest.Scripted
}

// startManager starts a cluster of one manager, whose controllers are off. An empty program is the managerd of this tree.
func startManager(t *testing.T, program string) *testcluster.Member {
	m := testcluster.Empty(t).Add()
	m.Program = program
	m.Init("--no-controllers")
	m.Start()
	// Otherwise this change could count as one of the script's.
	testcluster.Wait(t, "the manager's hostname", func(ctx context.Context) error {
		nodes, err := client.Collect(m.Client().Nodes(ctx, nil))
		if err == nil && nodes[0].Description.GetHostname() != m.Name {
			err = errors.New("its node has another one")
		}
		return err
	})
	// The nodes that scripts create send no heartbeats, and must stay ready however long a script takes.
	m.Cluster().Configure(func(spec *api.ClusterSpec) { spec.Dispatcher.HeartbeatPeriod = types.DurationProto(10 * time.Minute) })
	return m
}

// skipRevisions makes sure that the revisions of two runs differ. The number of changes with which a manager starts varies, so a revision
// that is compared by mistake would otherwise fail the test only now and then.
func skipRevisions(m *testcluster.Member) {
	for range 3 {
		m.Cluster().Configure(func(spec *api.ClusterSpec) { spec.Raft.SnapshotInterval++ })
		m.Cluster().Configure(func(spec *api.ClusterSpec) { spec.Raft.SnapshotInterval-- })
	}
}

// run runs the script with a ctl, and returns the results of its commands.
func (s *script) run(t *testing.T, ctl string, m *testcluster.Member, known *schema) []result {
	r := &run{t: t, script: s, manager: m, schema: known, names: newNames()}
	file := filepath.Join(t.TempDir(), s.name+".txtar")
	if err := os.WriteFile(file, s.text, 0o600); err != nil {
		t.Fatal(err)
	}
	commands := r.setUpCommands()
	commands["record"] = r.record
	testscript.RunT(inline{t}, testscript.Params{Files: []string{file}, Cmds: commands, Setup: func(e *testscript.Env) error {
		e.Setenv("CTL", ctl)
		e.Setenv("CTL_SOCKET", m.Endpoint())
		// Some scripts look up images in public registries. Nothing listens on this port, and loopback addresses bypass a proxy.
		for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY"} {
			e.Setenv(name, "http://"+testcluster.ReservePort(t))
		}
		const future = 1_000_000
		for n := range 100 {
			e.Setenv(revisionVariable(n), strconv.Itoa(future+n))
		}
		r.names.add(e.WorkDir, "$WORK")
		r.names.add(m.Remote, "<address>")
		r.last = r.read()
		e.Setenv(revisionVariable(0), fmt.Sprint(r.last.revision))
		return nil
	}})
	if len(r.results) != len(s.commands) {
		t.Fatalf("%d of %d commands have run", len(r.results), len(s.commands))
	}
	return r.results
}

func revisionVariable(n int) string { return fmt.Sprint("REVISION_", n) }

// record implements "record LINE", which follows the command of that line.
func (r *run) record(ts *testscript.TestScript, _ bool, args []string) {
	line, err := strconv.Atoi(args[0])
	ts.Check(err)
	stderr := strings.TrimSpace(ts.ReadFile("stderr"))
	end := strings.LastIndex(stderr, " ") + 1
	code, err := strconv.Atoi(stderr[end:])
	ts.Check(err)

	state := r.read()
	if !maps.Equal(state.objects, r.last.objects) {
		r.changes++
		ts.Setenv(revisionVariable(r.changes), fmt.Sprint(state.revision))
	}
	r.last = state
	done := result{command: r.script.commands[line], code: code, stderr: stderr[:end], objects: state.objects}
	if !state.hasControllers {
		done.output = r.names.output(done.command.text, ts.ReadFile("stdout"))
	}
	r.results = append(r.results, done)
}

// inline lets testscript run a script in the test's own goroutine, instead of in a parallel subtest.
type inline struct{ *testing.T }

func (inline) Parallel()                               {}
func (inline) Verbose() bool                           { return false }
func (i inline) Run(_ string, test func(testscript.T)) { test(i) }

// Log drops the transcript of a script that has run to its end, which would bury the differences.
func (i inline) Log(args ...any) {
	if !strings.HasSuffix(strings.TrimSpace(fmt.Sprint(args...)), "PASS") {
		i.T.Log(args...)
	}
}
