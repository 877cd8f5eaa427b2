package main

import (
	"testing"

	"holdfast/internal/reference"
)

func TestReference(t *testing.T) {
	reference.Check(t, (&program{}).rootCommand(), "../../docs/reference/managerd.md")
}
