package main

import (
	"testing"

	"holdfast/internal/testsupport/manualtest"
)

func TestReference(t *testing.T) {
	manualtest.CheckCommands(t, (&program{}).rootCommand(), "../../docs/reference/managerd.md")
}
