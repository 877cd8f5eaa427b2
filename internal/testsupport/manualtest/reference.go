package manualtest

import (
	"os"
	"testing"

	"github.com/spf13/cobra"
)

// This file writes and checks the generated pages of the manual.

// UpdateVariable makes CheckCommands and CheckText write the page, if it is set in the environment.
const UpdateVariable = "HOLDFAST_UPDATE_REFERENCE"

// CheckCommands fails if a file is not the page of a program.
func CheckCommands(t *testing.T, root *cobra.Command, file string) {
	t.Helper()
	CheckText(t, CommandPage(root), file)
}

// CheckText fails if a file does not have the wanted text. Call it from a test named TestReference, which make generate and make lint run.
func CheckText(t *testing.T, want, file string) {
	t.Helper()
	if os.Getenv(UpdateVariable) != "" {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil { //nolint:gosec // it is part of the manual
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s is out of date (%v); run make generate", file, err)
	}
}
