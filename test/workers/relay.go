package workers

import (
	"crypto/tls"

	"holdfast/api"
	"holdfast/internal/manager/engines/relay"
	"holdfast/internal/manager/engines/relay/tunnel"
)

// startRelay does what the program of a new task would do, if that is a relay.
func (w *Worker) startRelay(t *api.Task) (isStarted bool) {
	if w.Socket == "" || t.ServiceAnnotations.Name != relay.Name {
		return false
	}

	spec := t.Spec.GetContainer()
	r := tunnel.Tunnel{
		Ticket: tunnel.Secret(w.secrets[spec.Secrets[0].SecretID]), Managers: spec.Args[2:], Socket: w.Socket,
		TLS: &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: w.roots, ServerName: manager},
	}
	go r.Run() //nolint:errcheck // it ends with its connection, and the manager reports a relay that does not arrive
	return true
}
