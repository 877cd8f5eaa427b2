package main

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestReleaseBoot(t *testing.T) {
	for _, c := range []struct {
		name, system string
		servesAfter  time.Duration
		want         []string
	}{
		{"it serves in time", "starting", bootPatience / 2, []string{"READY=1\nSTATUS=Serving at here"}},
		{"the machine boots", "starting", time.Hour, []string{"READY=1", "READY=1\nSTATUS=Serving at here"}},
		{"systemd does not answer", "", time.Hour, []string{"READY=1", "READY=1\nSTATUS=Serving at here"}},
		{"a restart", "running", time.Hour, []string{"READY=1\nSTATUS=Serving at here"}},
		{"a restart while another unit has failed", "degraded", time.Hour, []string{"READY=1\nSTATUS=Serving at here"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				told := make(chan string, 10)
				u := unit{tell: func(state string) { told <- state }, systemState: func(context.Context) string { return c.system }}
				serving := u.start(t.Context())
				time.Sleep(c.servesAfter)
				serving("here")
				time.Sleep(time.Hour)
				var got []string
				for len(told) > 0 {
					if state := <-told; strings.Contains(state, "READY") {
						got = append(got, state)
					}
				}
				if !slices.Equal(got, c.want) {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}
