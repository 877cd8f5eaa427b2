package main

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/host/settings"
	"holdfast/manager"
)

func TestAwaitNetwork(t *testing.T) {
	const absent = "192.0.2.77" // of no machine
	for name, c := range map[string]struct {
		listen, advertise string
		stored            settings.Values
		waits             bool
		want              string // the advertised address afterwards
	}{
		"a listen address that is missing": {absent + ":2377", "", nil, true, ""},
		"a listen address that is there":   {"127.0.0.1:2377", "", nil, false, ""},
		"the address of a gateway": {
			":2377", absent + ":2377", settings.Values{settings.Advertise: absent + ":2377"}, false, absent + ":2377",
		},
		"a flag":                           {":2377", "127.0.0.1:2377", nil, false, "127.0.0.1:2377"},
		"a stored address of this machine": {":2377", "127.0.0.1:2377", settings.Values{settings.Advertise: "127.0.0.1:2377"}, false, ""},
		"a stored address that is gone": {
			":2377", absent + ":2377", settings.Values{settings.Advertise: absent + ":2377", settings.DetectedHost: absent}, true, "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := manager.Config{StateDir: t.TempDir(), Remote: c.listen, Advertise: c.advertise, Logger: slog.New(slog.DiscardHandler)}
			if err := os.Mkdir(filepath.Join(cfg.StateDir, "raft"), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := settings.Update(cfg.StateDir, c.stored); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), addressPatience-time.Second)
				defer cancel()
				if err := awaitNetwork(ctx, &cfg); (err != nil) != c.waits || cfg.Advertise != c.want {
					t.Errorf("got %v, and the address %q", err, cfg.Advertise)
				}
			})
		})
	}
}
