package manager_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"holdfast/internal/testsupport/compat"
	"holdfast/manager"
)

// An RPC can stay in its .proto file although no listener serves it, or although it is denied to everybody.
func TestReleasedRPCs(t *testing.T) {
	m := start(t, filepath.Join(t.TempDir(), "m"), manager.Config{})
	allowed := manager.Methods()
	var lines []string
	for i, listener := range []string{"control socket", "remote API"} {
		for service, info := range m.Services()[i].GetServiceInfo() {
			for _, method := range info.Methods {
				name := fmt.Sprintf("/%s/%s", service, method.Name)
				if _, ok := allowed[name]; ok {
					lines = append(lines, listener+": "+name)
				}
			}
		}
	}
	compat.Check(t, "rpcs", lines)
}
