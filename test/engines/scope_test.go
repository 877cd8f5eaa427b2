package engines

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/testsupport/prereq"
	"holdfast/internal/wire/codec"
	"holdfast/test/testcluster"
)

// ciGuide is the page about deployments from CI.
const ciGuide = "../../docs/deploy/ci.md"

// ciCommand returns the line of the guide that begins with a text.
func ciCommand(t *testing.T, begin string) string {
	t.Helper()
	for _, block := range examplesOf(t, ciGuide) {
		for _, line := range block.lines {
			if strings.HasPrefix(line, begin) {
				command, _, _ := strings.Cut(line, " # ")
				return strings.TrimSpace(command)
			}
		}
	}
	t.Fatalf("%s has no command %s", ciGuide, begin)
	return ""
}

const ciStack = `
services:
  web:
    image: app:${TAG}
    command: [page]
    environment: {GREETING: "${GREETING:-hello}"}
    user: "${RUN_AS:-1000}"
    deploy:
      replicas: 2
      endpoint_mode: dnsrr
      labels: {holdfast.canary: "1"}
      update_config: {monitor: 2s, parallelism: 2}
`

// TestCIGuide runs the commands of the guide, and all else that a scope of stacks allows, through a follower.
func TestCIGuide(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	w := newWalk(t, "docker", 1)
	w.run(joins("worker4"))
	if w.managers.leader() == 1 {
		w.managers.killLeader()
	}
	w.write("compose.yml", ciStack)
	// A job knows only the follower m1 and its certificate.
	const job = `unset CTL_SOCKET; export CTL_ADDR=$(cat m1.ip):2377 CTL_CERT=$(cat ci.pem); `
	deploy, issue := ciCommand(t, "ctl stack deploy"), ciCommand(t, "ctl cluster client-cert")
	deploy += " --resolve-image never" // the images of this test are in no registry
	release := func(tag string) string { return "export TAG=" + tag + "; " + deploy }
	forbidden := func(command string) string { return `code=0; { ` + command + `; } 2>&1 || code=$?; test $code = 4` }
	runs := func(images string) step {
		return step{soon, `on worker4 docker ps --filter name=shop_web --format '{{.Image}}' | sort | xargs`, "^" + images + "$"}
	}
	w.run([]step{
		{works, `on worker4 docker create --name base --entrypoint /absent app:1; on worker4 docker commit base app:broken`, `sha256:`},
		{works, `on worker4 docker tag app:1 app:3`, `^$`},
		{works, release("1"), ``},
		{works, issue + `; ` + issue + ` --docker-dir ci`, `ci\.pem`},

		{works, job + release("2"), ``},
		runs("app:1 app:2"),
		{works, job + `ctl stack promote shop`, ``},
		runs("app:2 app:2"),
		{works, job + release("2") + `; ctl stack history shop`, `\bci\b[^\n]*commit 2`},
		{works, job + `export TAG=2; ` + ciCommand(t, "ctl stack diff shop") + `; ` + ciCommand(t, "ctl stack diff shop -c"), ``},

		{fails, job + release("broken"), `release 3 has failed.*as release 4`},
		runs("app:2 app:2"),
		{
			works, job + forbidden(`export GREETING=bye RUN_AS=0; `+release("3")),
			`lacks the right to change [^\n]*container\.env\[GREETING\][^\n]*container\.user[^\n]* of the service shop_web`,
		},
		{works, job + `ctl stack rollback shop --to 1`, ``},
		runs("app:1 app:1"),

		{works, job + `ctl service scale shop_web=1`, ``},
		runs("app:1"),
		{works, job + forbidden(`ctl service scale shop_web=11`), `replicas`},
		{works, job + `ctl stack stop shop`, `shop_web is stopping`},
		runs(""),
		{works, job + `ctl service start shop_web`, `shop_web is starting`},
		{works, `ctl service create --detach --no-resolve-image --name other --replicas 0 app:1`, ``},
		{works, job + forbidden(`ctl service stop shop_web other`), `lacks the right to change the service other`},
		runs("app:1"),
		{works, `tasks shop_web >before; ` + job + `ctl service restart shop_web`, ``},
		{soon, `tasks shop_web | grep -cvFf before`, `^1$`},
		{soon, job + `ctl service logs shop_web`, `page`},

		// docker does not repeat an update that has lost against a write of the managers.
		{soon, `as ci docker service update --detach --no-resolve-image --image app:3 shop_web`, `^shop_web$`},
		runs("app:3"),
		{soon, `as ci docker service logs shop_web`, `page`},
		{works, `as ci docker swarm join-token -q worker`, `^hidden-because-this-certificate-may-not-read-join-tokens$`},
		{works, `as ci docker swarm ca`, `BEGIN CERTIFICATE`},
		{soon, `! as ci docker service update --detach --mount-add type=volume,dst=/d shop_web 2>&1`, `lacks the right to change [^\n]*mounts`},

		{works, job + forbidden(`ctl service run shop_web -- true`), `lacks the right`},
		{works, job + forbidden(`ctl service exec shop_web /app true`), `lacks the right`},
		{works, job + forbidden(`ctl service cp shop_web:/app copy`), `lacks the right`},
		{works, `on worker4 docker ps --filter name=shop_web --format '{{.Names}}' | tee container`, `^shop_web\.\S+$`},
		{fails, `as ci docker exec $(cat container) /app true`, `lacks the right|No such container`},
		{fails, `as ci docker cp $(cat container):/app copy`, `lacks the right|No such container|Could not find`},
		{works, `test ! -e copy; on m2 docker exec $(cat container) /app true`, `^true`},
	})
}

// issueScoped creates the certificate that refusesScoped shows to engines.
func (m *migration) issueScoped() {
	m.t.Helper()
	m.run([]step{{soon, `ctl cluster client-cert --stack shop --write-kind job ci`, `ci\.pem`}})
}

// refusesScoped checks that the engines on some machines deny reads, writes and streams of SwarmKit's API to a scoped certificate.
func (m *migration) refusesScoped(machines []*testcluster.Machine) {
	m.t.Helper()
	file, err := os.ReadFile(filepath.Join(m.dir, "ci.pem"))
	bundle, errParse := ca.ParseBundle(file)
	keys := ca.NewKeychain(time.Now)
	if err := errors.Join(err, errParse, keys.Replace(bundle)); err != nil {
		m.t.Fatal(err)
	}
	for _, machine := range machines {
		conn, err := grpc.NewClient("passthrough:///"+machine.IP+":2377", grpc.WithTransportCredentials(keys.Client()),
			grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New())),
			grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) { return dialOn(ctx, machine, addr) }))
		if err != nil {
			m.t.Fatal(err)
		}
		for name, call := range swarmKitCalls(conn) {
			testcluster.Wait(m.t, "the refusal of "+name, func(ctx context.Context) error { // the engine may not know its leader yet
				switch err := call(ctx); {
				case err == nil:
					m.t.Errorf("the engine at %s has answered %s", machine.IP, name)
				case status.Code(err) != codes.PermissionDenied:
					return fmt.Errorf("the engine at %s: %w", machine.IP, err)
				}
				return nil
			})
		}
		if err := conn.Close(); err != nil {
			m.t.Error(err)
		}
	}
}

func swarmKitCalls(conn *grpc.ClientConn) map[string]func(context.Context) error {
	control := api.NewControlClient(conn)
	return map[string]func(context.Context) error{
		"ListClusters": func(ctx context.Context) error {
			_, err := control.ListClusters(ctx, &api.ListClustersRequest{})
			return err
		},
		"UpdateService": func(ctx context.Context) error { // Holdfast's own managers let a deployer call it
			_, err := control.UpdateService(ctx, &api.UpdateServiceRequest{})
			return err
		},
		"CreateSecret": func(ctx context.Context) error {
			spec := &api.SecretSpec{Annotations: api.Annotations{Name: "scoped"}, Data: []byte("a")}
			_, err := control.CreateSecret(ctx, &api.CreateSecretRequest{Spec: spec})
			return err
		},
		"SubscribeLogs": func(ctx context.Context) error {
			stream, err := api.NewLogsClient(conn).SubscribeLogs(ctx, &api.SubscribeLogsRequest{})
			if err == nil {
				_, err = stream.Recv()
			}
			return err
		},
	}
}

// dialOn connects from a machine's network namespace.
func dialOn(ctx context.Context, machine *testcluster.Machine, addr string) (net.Conn, error) {
	return openOn(machine, func() (net.Conn, error) { return (&net.Dialer{}).DialContext(ctx, "tcp", addr) })
}

// openOn opens a socket in a machine's network namespace. The thread returns to its own namespace instead of ending, because the processes
// that it has started would end with it.
func openOn[S any](machine *testcluster.Machine, open func() (S, error)) (none S, err error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return none, err
	}
	defer own.Close()
	other, err := os.Open(filepath.Join("/run/netns", machine.Namespace()))
	if err != nil {
		return none, err
	}
	defer other.Close()
	if err := unix.Setns(int(other.Fd()), unix.CLONE_NEWNET); err != nil {
		return none, err
	}
	defer func() {
		if err := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); err != nil {
			panic(err) // other tests would run in the wrong namespace
		}
	}()
	return open()
}
