package main

import (
	"testing"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/root"
	"holdfast/internal/testsupport/commandlaws"
)

func TestCommandLaws(t *testing.T) {
	commandlaws.Check(t, root.New(&command.Env{Clock: clock}))
}
