package main

import (
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cli"
	"holdfast/manager"
)

func TestSelf(t *testing.T) {
	own, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for name, hostname := range map[string]string{"the manager has this machine's hostname": own, "it has another hostname": "not-" + own} {
		t.Run(name, func(t *testing.T) {
			m, err := manager.Start(t.Context(), manager.Config{StateDir: t.TempDir(), Hostname: hostname, Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if err := m.Stop(); err != nil {
					t.Error(err)
				}
			})
			environ := []string{"HOME=" + t.TempDir(), "CTL_SOCKET=unix://" + m.Control, noRegistry}

			for line, want := range map[string]string{
				"node ls --format {{.Self}}":                           "true\n",
				"node inspect self --format {{.Description.Hostname}}": hostname + "\n",
				"node ps self -q":                                      "",
			} {
				var stdout, stderr strings.Builder
				code := run(strings.Fields(line), cli.Streams{Out: &stdout, Err: &stderr}, environ, time.Now)
				if code != 0 || stdout.String() != want {
					t.Errorf("ctl %s: printed %q, want %q; exit code %d: %s", line, &stdout, want, code, &stderr)
				}
			}
		})
	}
}
