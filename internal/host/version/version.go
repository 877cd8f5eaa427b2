// Package version reports the version of Holdfast that the running program was built from.
package version

import (
	"runtime/debug"
)

// number is the version of this source tree. Between two releases, it is that of the next one, with "-dev".
const number = "0.9.0-dev"

// commit is set by the linker in installed programs, which are built without Go's own record of the checkout.
var commit string //nolint:gochecknoglobals // the linker sets only variables

// Info describes a build. `ctl version -o json` prints it as JSON.
type Info struct {
	Version   string `json:"version"`
	GoVersion string `json:"goVersion"`
	Revision  string `json:"revision,omitempty"`
}

// Read returns the build information of the running program.
func Read() Info {
	v := Info{Version: number, Revision: commit}
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return v
	}
	v.GoVersion = build.GoVersion
	for _, s := range build.Settings {
		if s.Key == "vcs.revision" {
			v.Revision = s.Value
		}
	}
	return v
}
