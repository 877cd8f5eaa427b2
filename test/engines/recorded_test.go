package engines

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"holdfast/test/testcluster"
)

// recording is a file with what a stock swarm has answered in one test, for one version of the engine's API. With it, the test does not
// need a stock swarm. make soak asks a stock swarm anyway, and refreshes the file. Tests on other versions always ask.
type recording struct {
	t    *testing.T
	file string
}

func newRecording(t *testing.T, version string) recording {
	return recording{t, filepath.Join("testdata", "stock", t.Name()+"-"+version+".json.gz")}
}

func (e *engine) apiVersion() string { return e.must("version", "--format", "{{.Server.APIVersion}}") }

// load decodes the answers, and reports whether the test may use them.
func (r recording) load(answers any) bool {
	r.t.Helper()
	data, err := os.ReadFile(r.file)
	if testcluster.Soak(r.t) > 0 || errors.Is(err, fs.ErrNotExist) {
		return false
	}
	if err != nil {
		r.t.Fatal(err)
	}
	text, err := gzip.NewReader(bytes.NewReader(data))
	if err == nil {
		err = json.NewDecoder(text).Decode(answers)
	}
	if err != nil {
		r.t.Fatalf("%s: %v", r.file, err)
	}
	return true
}

// save stores the answers in make soak, unless the test has failed.
func (r recording) save(answers any) {
	r.t.Helper()
	if testcluster.Soak(r.t) == 0 || r.t.Failed() {
		return
	}
	var data bytes.Buffer
	text := gzip.NewWriter(&data)
	encoder := json.NewEncoder(text)
	encoder.SetIndent("", " ")
	if err := errors.Join(encoder.Encode(answers), text.Close(), os.MkdirAll(filepath.Dir(r.file), 0o755)); err != nil {
		r.t.Fatal(err)
	}
	if err := os.WriteFile(r.file, data.Bytes(), 0o644); err != nil {
		r.t.Fatal(err)
	}
}
