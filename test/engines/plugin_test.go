package engines

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/test/testcluster"
)

// plugins installs the program of test/plugins on engines, and is the directory that all its instances share. The program's package
// comment describes the log, and how to steer the plugins.
type plugins struct {
	t   testing.TB
	dir string
}

// newPlugins must be called before the engines start, so that they stop before the directory is removed.
func newPlugins(t testing.TB) *plugins {
	t.Helper()
	p := &plugins{t: t, dir: testcluster.ShortDir(t)}
	p.touch("log")
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the log of the plugins:\n%s", strings.Join(p.log(), "\n"))
		}
	})
	return p
}

// newPluginSite starts engines with the image app:1 and both plugins. They are in no swarm yet, and the caller sets the site's dir.
func newPluginSite(t *testing.T, machines []*testcluster.Machine) (*site, *plugins) {
	t.Helper()
	s, p := &site{t: t}, newPlugins(t)
	for _, machine := range machines {
		e := newEngineOf(t, machine, "dockerd") // The oldest engine has no cluster volumes.
		e.must("tag", e.image(), "app:1")
		p.installCSI(e)
		p.installVault(e)
		s.engines = append(s.engines, e)
	}
	return s, p
}

// installCSI enables the CSI driver csi:latest. An engine that is in a swarm already takes up to 20 seconds to report it.
func (p *plugins) installCSI(e *engine) {
	p.t.Helper()
	p.install(e, "csi", []string{"docker.csicontroller/1.0", "docker.csinode/1.0"}, map[string]any{
		"entrypoint":      []string{"/plugin", "csi", "/run/docker/plugins/csi.sock", "/shared", e.hostname()},
		"linux":           map[string]any{"capabilities": []string{"CAP_SYS_ADMIN"}},
		"propagatedMount": "/data/published",
	})
}

// installVault enables the secret provider vault:latest.
func (p *plugins) installVault(e *engine) {
	p.t.Helper()
	p.install(e, "vault", []string{"docker.secretprovider/1.0"}, map[string]any{
		"entrypoint": []string{"/plugin", "secrets", "/run/docker/plugins/vault.sock", "/shared"},
	})
}

// install creates a plugin from a directory, which needs no registry.
func (p *plugins) install(e *engine, name string, types []string, config map[string]any) {
	p.t.Helper()
	config["interface"] = map[string]any{"socket": name + ".sock", "types": types}
	config["mounts"] = []map[string]any{{"type": "bind", "source": p.dir, "destination": "/shared", "options": []string{"rbind"}}}
	text, err := json.Marshal(config)
	p.check(err)
	program, err := os.ReadFile(filepath.Join(testcluster.Binaries(p.t), "plugin"))
	p.check(err)
	dir := p.t.TempDir()
	p.check(os.WriteFile(filepath.Join(dir, "config.json"), text, 0o600))
	p.check(os.Mkdir(filepath.Join(dir, "rootfs"), 0o755))
	p.check(os.WriteFile(filepath.Join(dir, "rootfs", "plugin"), program, 0o755))
	// An engine refuses a second plugin with the same files.
	p.check(os.WriteFile(filepath.Join(dir, "rootfs", "name"), []byte(name), 0o600))
	e.must("plugin", "create", name, dir)
	e.must("plugin", "enable", name)
}

func (p *plugins) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// touch creates a file in the shared directory, such as the one for which a secret with the label wait=FILE waits.
func (p *plugins) touch(name string) {
	p.t.Helper()
	p.check(os.WriteFile(filepath.Join(p.dir, name), nil, 0o600))
}

// hold makes the driver's calls with a verb, such as attach, wait until release is called.
func (p *plugins) hold(verb string) (release func()) {
	p.t.Helper()
	p.touch("hold-" + verb)
	return func() { p.check(os.Remove(filepath.Join(p.dir, "hold-"+verb))) }
}

// log returns the lines that all instances of both plugins have logged.
func (p *plugins) log() []string {
	p.t.Helper()
	text, err := os.ReadFile(filepath.Join(p.dir, "log"))
	p.check(err)
	lines := strings.Split(string(text), "\n")
	return lines[:len(lines)-1] // The last one is empty, or is still being written.
}

// steps returns the first occurrence of each line of the log. How often a caller repeats a call depends on timing.
func (p *plugins) steps() (lines []string) {
	p.t.Helper()
	for _, line := range p.log() {
		if !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// await waits until a line of the log begins with the prefix.
func (p *plugins) await(prefix string) {
	p.t.Helper()
	testcluster.Wait(p.t, "the plugins", func(context.Context) error {
		if !slices.ContainsFunc(p.log(), func(line string) bool { return strings.HasPrefix(line, prefix) }) {
			return fmt.Errorf("no line of the log begins with %q", prefix)
		}
		return nil
	})
}
