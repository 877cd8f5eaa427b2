package command

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"

	"holdfast/errkind"
)

// checkSocketAccess fails if all endpoints are sockets that the user may not open. The client would retry them until the timeout, as it
// does with a manager that is down. All other failures are left to the client.
func checkSocketAccess(ctx context.Context, endpoints []string) error {
	var denied []string
	for _, endpoint := range endpoints {
		path, ok := strings.CutPrefix(endpoint, "unix://")
		if !ok {
			return nil
		}
		conn, err := new(net.Dialer).DialContext(ctx, "unix", path)
		if err == nil {
			return conn.Close()
		}
		if !errors.Is(err, os.ErrPermission) {
			return nil
		}
		denied = append(denied, path)
	}
	if len(denied) == 0 {
		return nil
	}
	return errkind.New(errkind.NotAllowed, "cannot connect to %s: permission denied", strings.Join(denied, ", ")).
		WithHint("run ctl with sudo, or connect with a certificate: see \"ctl context create --help\"")
}
