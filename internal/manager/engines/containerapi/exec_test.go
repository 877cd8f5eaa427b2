package containerapi

import (
	"bytes"
	"strings"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/internal/wire/containers"
)

func split(t *testing.T, data []byte) (stdout, stderr string, err error) {
	err = demultiplex(bytes.NewReader(data), func(r *holdfast.ContainerResponse) error {
		if len(r.Stdout)+len(r.Stderr) > containers.ChunkSize {
			t.Errorf("a response has %d bytes", len(r.Stdout)+len(r.Stderr))
		}
		stdout, stderr = stdout+string(r.Stdout), stderr+string(r.Stderr)
		return nil
	})
	return stdout, stderr, err
}

func TestDemultiplex(t *testing.T) {
	long := strings.Repeat("x", 3<<16)
	for name, c := range map[string]struct {
		data, stdout, stderr string
		fails                bool
	}{
		"nothing":            {},
		"both outputs":       {data: "\x01\x00\x00\x00\x00\x00\x00\x02ab\x02\x00\x00\x00\x00\x00\x00\x01c", stdout: "ab", stderr: "c"},
		"a long frame":       {data: "\x01\x00\x00\x00\x00\x03\x00\x00" + long, stdout: long},
		"half a header":      {data: "\x01\x00\x00", fails: true},
		"a length of 4 GiB":  {data: "\x01\x00\x00\x00\xff\xff\xff\xff", fails: true},
		"an error of Docker": {data: "\x03\x00\x00\x00\x00\x00\x00\x01e", stderr: "e"},
	} {
		if stdout, stderr, err := split(t, []byte(c.data)); stdout != c.stdout || stderr != c.stderr || (err != nil) != c.fails {
			t.Errorf("%s: got %.20q, %q and %v", name, stdout, stderr, err)
		}
	}
}

func FuzzDemultiplex(f *testing.F) {
	f.Add([]byte("\x01\x00\x00\x00\x00\x00\x00\x02ab"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if stdout, stderr, _ := split(t, data); len(stdout)+len(stderr) > len(data) {
			t.Errorf("%d bytes became %d", len(data), len(stdout)+len(stderr))
		}
	})
}
