package relay

import (
	"holdfast/api"
	"holdfast/internal/manager/engines/relay/embedded"
)

// Supervisor returns the program that supervises a one-off command on a node. It is the relay's program, which has that mode as well.
func Supervisor(n *api.Node) ([]byte, error) {
	architecture, err := architectureOf(n)
	if err != nil {
		return nil, err
	}
	return embedded.Program(architecture)
}
