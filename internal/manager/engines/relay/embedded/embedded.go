// Package embedded holds the relay's program for each architecture.
//
// The files in this directory are empty. The Makefile builds the programs with scripts/relay, and substitutes them for these files with
// the -overlay flag of go build. A plain go build therefore compiles, but its managerd has no relay.
package embedded

import (
	"bytes"
	"compress/gzip"
	"embed"
	"io"

	"holdfast/errkind"
)

//go:embed relay-*.gz
var programs embed.FS

// Program returns the relay for Linux on an architecture, which is amd64 or arm64.
func Program(architecture string) ([]byte, error) {
	compressed, err := programs.ReadFile("relay-" + architecture + ".gz")
	if err != nil || len(compressed) == 0 {
		return nil, errkind.New(errkind.Refused, "this manager was built without the relay for linux/%s", architecture).
			WithHint("build managerd with make instead of go build, or install a released package")
	}
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}
