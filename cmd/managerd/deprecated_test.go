package main

import (
	"strings"
	"testing"
)

func TestDeprecatedFlagWarnsOnlyOnTheCommandLine(t *testing.T) {
	t.Setenv("MANAGERD_BACKUP_EVERY", "1h")
	var stdout, stderr strings.Builder
	// The wrong log level ends the command before it opens or dials anything.
	run(t.Context(), []string{"join", "127.0.0.1:0", "--backup-keep", "3", "--log-level", "wrong"}, &stdout, &stderr)
	const want = "warning: --backup-keep is deprecated for managerd join: pass it to managerd when you start the manager\nerror: "
	if !strings.HasPrefix(stderr.String(), want) || stdout.Len() > 0 {
		t.Errorf("stdout has %q, and stderr %q", &stdout, &stderr)
	}
}
