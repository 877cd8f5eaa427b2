package wire

import "strings"

// MaxTogether is how many writes a call of the Writes service can have.
const MaxTogether = 512

// SentTogether reports whether the Writes service accepts a method that writes. Others make several transactions, or read
// what they have written.
func SentTogether(method string) bool {
	name, control := strings.CutPrefix(method, "/docker.swarmkit.v1.Control/")
	return control && name != "RemoveNode" || method == "/holdfast.v1.Objects/Txn"
}
