package main

import (
	"testing"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/root"
	"holdfast/internal/testsupport/manualtest"
)

func TestReference(t *testing.T) {
	ctl := root.New(&command.Env{Clock: clock})
	manualtest.CheckCommands(t, ctl, "../../docs/reference/ctl.md")
}
