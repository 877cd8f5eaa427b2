package main

import (
	"testing"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/reference"
)

func TestReference(t *testing.T) {
	root := newRoot(&command.Env{Clock: clock})
	root.Long += "\n" + exitCodes
	reference.Check(t, root, "../../docs/reference/ctl.md")
}
