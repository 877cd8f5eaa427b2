// Relay joins the socket of a Docker Engine to a manager. A manager runs it on a node as a short-lived task; see package relay.
//
//	relay [volumes] DIRECTORY SERVER-NAME IP:PORT...
//
// With "volumes", it copies the volumes that are mounted in the directory instead.
// It ignores its environment, which comes from an image that somebody else has chosen.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path"

	"holdfast/internal/manager/engines/relay/supervisor"
	"holdfast/internal/manager/engines/relay/tunnel"
	"holdfast/internal/manager/engines/relay/volumecall"
	"holdfast/internal/wire/supervised"
)

func main() {
	if os.Args[0] == supervised.Path {
		os.Exit(supervisor.Run(os.Args[1:]))
	}
	code, err := run(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "relay:", err)
	}
	os.Exit(code)
}

func run(args []string) (int, error) {
	hasVolumes := len(args) > 0 && args[0] == volumecall.Mode
	if hasVolumes {
		args = args[1:]
	}
	if len(args) < 3 {
		return 2, errors.New("usage: relay DIRECTORY SERVER-NAME IP:PORT [IP:PORT]")
	}
	dir, roots := args[0], x509.NewCertPool()
	ticket, noTicket := os.ReadFile(path.Join(dir, tunnel.TicketFile))
	root, noRoot := os.ReadFile(path.Join(dir, tunnel.RootFile))
	if err := errors.Join(noTicket, noRoot); err != nil {
		return 1, err
	}
	if len(ticket) != len(tunnel.Secret{}) || !roots.AppendCertsFromPEM(root) {
		return 1, errors.New("the ticket or the root CA certificate is not valid")
	}
	t := tunnel.Tunnel{
		Ticket: tunnel.Secret(ticket), Managers: args[2:], Socket: path.Join(dir, tunnel.SocketFile),
		TLS: &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: roots, ServerName: args[1]},
	}
	if hasVolumes {
		t.Serve = (&volumes{dir: dir}).serve
	}
	return t.Run()
}
