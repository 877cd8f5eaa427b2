package main

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cli"
	"holdfast/manager"
)

// This test is not a script, because only a whole manager records certificates.
func TestCompletionOffersUnrevokedCertificates(t *testing.T) {
	m, err := manager.Start(t.Context(), manager.Config{StateDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Stop(); err != nil {
			t.Error(err)
		}
	})
	ctl := func(args ...string) string {
		var stdout, stderr strings.Builder
		streams := cli.Streams{In: strings.NewReader(""), Out: &stdout, Err: &stderr}
		if code := run(args, streams, []string{"CTL_SOCKET=unix://" + m.Control, noRegistry}, time.Now); code != 0 {
			t.Fatalf("ctl %s: exit code %d: %s", strings.Join(args, " "), code, &stderr)
		}
		return stdout.String()
	}

	for _, name := range []string{"jane", "joe"} {
		ctl("cluster", "client-cert", "--file", filepath.Join(t.TempDir(), "cert.pem"), name)
	}
	ctl("cluster", "client-cert", "revoke", "joe")

	if got, want := ctl("__complete", "cluster", "client-cert", "revoke", "j"), "jane\n:4\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
