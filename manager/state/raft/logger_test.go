package raft

import (
	"log/slog"
	"strings"
	"testing"
)

func TestLoggerPrintsRaftIDsInDecimal(t *testing.T) {
	var log strings.Builder
	Logger(slog.New(slog.NewTextHandler(&log, nil))).Warningf("%x stepped down", uint64(255))
	if !strings.Contains(log.String(), "255 stepped down") {
		t.Errorf("the log has %q", &log)
	}
}
