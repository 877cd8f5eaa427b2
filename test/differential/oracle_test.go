package differential

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/differential/world"
)

// oracle is the process that plays SwarmKit's side, one scenario after the other.
type oracle struct {
	steps   *json.Encoder
	results *json.Decoder
	process *os.Process
}

// playLimit is how long the oracle may take for one scenario, even at the lowest priority. A soak has no other time limit.
const playLimit = 20 * time.Minute

func newOracle(t *testing.T) oracle {
	prereq.Long(t)
	cmd := exec.Command(oracleProgram(t))
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOMAXPROCS=1"), os.Stderr // with one thread, its goroutines race less
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
			t.Errorf("SwarmKit: %v", err)
		}
	})
	return oracle{json.NewEncoder(in), json.NewDecoder(out), cmd.Process}
}

// oracleProgram returns the path of the binary, and builds it unless scripts/test has.
func oracleProgram(t *testing.T) string {
	if dir := os.Getenv("HOLDFAST_BIN"); dir != "" {
		if path, err := exec.LookPath(filepath.Join(dir, "swarmkit-oracle")); err == nil {
			return path
		}
	}
	path := filepath.Join(t.TempDir(), "swarmkit-oracle")
	build := exec.CommandContext(t.Context(), "go", "build", "-C", "../swarmkit", "-buildvcs=false", "-trimpath", "-o", path, "./oracle")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return path
}

func (o oracle) play(t *testing.T, s *scenario) (result world.Result) {
	stuck := time.AfterFunc(playLimit, func() { _ = o.process.Signal(syscall.SIGQUIT) }) // it prints its goroutines, and exits
	defer stuck.Stop()
	if err := errors.Join(o.steps.Encode(s.steps), o.results.Decode(&result)); err != nil {
		t.Fatalf("SwarmKit: %v\n%s", err, s.text)
	}
	return result
}
