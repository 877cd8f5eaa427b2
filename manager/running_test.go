package manager_test

import (
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"holdfast/internal/testsupport/inprocess"
	"holdfast/manager"
)

// running is an inprocess.Manager to which the tests of this package can add methods.
type running struct {
	*manager.Manager
	ready manager.Ready
}

const firstAddr = inprocess.FirstAddr

func start(t testing.TB, dir string, cfg manager.Config) running {
	t.Helper()
	m := inprocess.Start(t, dir, cfg)
	return running{m.Manager, m.Ready}
}

func startThree(t testing.TB, cfg manager.Config) (all []running) {
	t.Helper()
	for _, m := range inprocess.StartThree(t, cfg) {
		all = append(all, running{m.Manager, m.Ready})
	}
	return all
}

func (r running) plain() inprocess.Manager {
	return inprocess.Manager{Manager: r.Manager, Ready: r.ready}
}

func (r running) control(t testing.TB) *grpc.ClientConn { return r.plain().Control(t) }

func (r running) remote(t testing.TB) *grpc.ClientConn { return r.plain().Remote(t) }

func (r running) certificate(t testing.TB) []byte { return r.plain().Certificate(t) }

func dial(t testing.TB, target string, creds credentials.TransportCredentials) *grpc.ClientConn {
	return inprocess.Dial(t, target, creds)
}
