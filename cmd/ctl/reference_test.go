package main

import (
	"testing"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/root"
	"holdfast/internal/reference"
)

func TestReference(t *testing.T) {
	ctl := root.New(&command.Env{Clock: clock})
	ctl.Long += "\n" + root.ExitCodes
	reference.Check(t, ctl, "../../docs/reference/ctl.md")
}
