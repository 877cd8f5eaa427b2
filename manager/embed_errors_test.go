package manager_test

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/errkind"
	"holdfast/holdfasttest"
	"holdfast/manager"
)

// A program that embeds a manager has no flags of managerd.
func TestStartNamesFieldsOfConfig(t *testing.T) {
	first := holdfasttest.Start(t, embeddedConfig(t, "first"))
	token := managerToken(t, first)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	foreign := t.TempDir()
	if err := os.WriteFile(filepath.Join(foreign, "notes"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		field  string
		change func(*manager.Config)
	}{
		{"StateDir", func(c *manager.Config) { c.StateDir = "" }},
		{"StateDir", func(c *manager.Config) { c.StateDir = filepath.Dir(first.Control) }},
		{"StateDir", func(c *manager.Config) { c.StateDir = foreign }},
		{"Control", func(c *manager.Config) { c.Control = first.Control }},
		{"Control", func(c *manager.Config) { c.Control = filepath.Join(foreign, "notes", "s") }},
		{"Remote", func(c *manager.Config) { c.Remote = "nowhere" }},
		{"Remote", func(c *manager.Config) { c.Remote = taken.Addr().String() }},
		{"Advertise", func(c *manager.Config) { c.Advertise = "nowhere" }},
		{"Metrics", func(c *manager.Config) { c.Metrics = "nowhere" }},
		{"Gossip", func(c *manager.Config) { c.Gossip = "nowhere" }},
		{"PluginEngine", func(c *manager.Config) { c.PluginEngine = "nowhere" }},
		{"Docker.Listen", func(c *manager.Config) { c.Docker.Listen = []string{"nowhere"} }},
		{"Docker.Group", func(c *manager.Config) { c.Docker.Group = "nobody" }},
		{"Token", func(c *manager.Config) { c.Join = first.Remote }},
		{"Replace", func(c *manager.Config) { c.Join, c.Token, c.Replace = first.Remote, token, "unknown" }},
	} {
		cfg := embeddedConfig(t, "second")
		c.change(&cfg)
		m, err := manager.Start(t.Context(), cfg)
		if err == nil {
			t.Errorf("%s: the manager has started, and stops with %v", c.field, m.Stop())
			continue
		}
		if text := err.Error() + "; " + errkind.Hint(err); !strings.Contains(text, "Config."+c.field) || strings.Contains(text, "--") {
			t.Errorf("%s: %s", c.field, text)
		}
	}
}

// Each length near the limit of a socket's path either works, or is refused before a cluster is founded.
func TestStartInLongDirectory(t *testing.T) {
	t.Parallel()
	const longest = 92
	for _, length := range []int{longest, longest + 1, longest + 2, 200} {
		cfg := embeddedConfig(t, "a")
		short := filepath.Join(cfg.StateDir, "s")
		cfg.StateDir = filepath.Join(cfg.StateDir, strings.Repeat("d", length-len(cfg.StateDir)-1))
		if length > longest {
			_, err := manager.Start(t.Context(), cfg)
			if !errkind.Is(err, errkind.Invalid) || !strings.Contains(err.Error(), "Config.Control") {
				t.Fatalf("%d bytes: %v", length, err)
			}
			if _, err := os.Stat(cfg.StateDir); err == nil {
				t.Errorf("%d bytes: the refused start has created the directory", length)
			}
			cfg.Control = short
		}
		if managerToken(t, holdfasttest.Start(t, cfg)) == "" {
			t.Errorf("%d bytes: the cluster has no join token", length)
		}
	}
}

// A hint that suggests a command must keep the command's flags.
func TestStartKeepsFlagsOfCommands(t *testing.T) {
	const hint = "join without --replace, or run: managerd reinstate --state-dir /srv/a"
	cause := errkind.Field("--state-dir", "is displaced").WithHint(hint)
	err := manager.NamingFields(cause)
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok || e.Field != "Config.StateDir" || e.Hint != strings.Replace(hint, "--replace", "Config.Replace", 1) || !errors.Is(err, cause) {
		t.Errorf("got %#v", err)
	}
}
