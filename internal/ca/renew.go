package ca

import (
	"holdfast/internal/cli/display"
	"holdfast/internal/model/scope"
)

// RenewalHint says how to create another certificate for a user, with the same rights. Without its flags, the command would make an admin
// of whoever follows the advice. encodedScope is that of Proof.
func RenewalHint(user Identity, encodedScope string) string {
	flags := ""
	switch user.Role {
	case Viewer:
		flags = "--read-only "
	case Scoped:
		flags = scope.Flags(scope.Decode(encodedScope)) + " "
	}
	return "create a new certificate on a manager: ctl cluster client-cert " + flags + display.ShellWord(user.Name)
}
