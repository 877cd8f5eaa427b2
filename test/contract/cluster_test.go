package contract

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/holdfasttest"
	"holdfast/internal/ca"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

// item is a resource, as all doors show it.
type item struct {
	kind, name, value string
	ttl               time.Duration
	session           string
	version           uint64 // a write requires it, unless it is 0

	owner      string
	finalizers string // with commas between them
	isDeleting bool

	seat   string // the label with that key
	status string
}

func (i item) labels() map[string]string {
	if i.seat == "" {
		return nil
	}
	return map[string]string{"seat": i.seat}
}

func (i item) finalizerList() []string {
	return strings.FieldsFunc(i.finalizers, func(r rune) bool { return r == ',' })
}

// guard has the further conditions of a write.
type guard struct {
	session   string // must not have ended
	other     *item  // must still have its version
	unchanged *item  // no item that begins with its name may have changed since its version
	key       string // makes the write safe to repeat
}

// door is a way to reach the store. A condition that fails is errkind.OutOfSequence.
type door interface {
	get(kind, name string) (item, error)
	list(kind, prefix string) (names []string, _ error)
	create(item, guard) error
	update(item) error
	remove(item) error
	renew(item) error
	// watch returns the next n changes after a revision, such as "create door".
	watch(kind, prefix string, after uint64, n int) ([]string, error)

	// amend is an update that can clear the owner and the finalizers, and can change an item that is being deleted.
	amend(item) error
	// delete removes an item at any version, and reports whether it is gone.
	delete(item) (isGone bool, _ error)
	// transact creates some items and then deletes others, in one revision.
	transact(created, deleted []item) error
	// where returns the names of the widgets that a selector matches.
	where(selector string) (names []string, _ error)
	// put creates or replaces an item, at any version.
	put(item) error
	// duplicate reads a widget, and writes the answer back under another name.
	duplicate(from, to string) error
	// index declares an index for the label seat of widgets.
	index(unique bool) error
	// setSchema gives widgets a schema.
	setSchema(schema string, force bool) error

	// startSession returns the ID of a session, which is a leadership unless the election is empty.
	startSession(election string) (string, error)
	endSession(id string) error
}

// cluster is one manager, with the door that is being tested.
type cluster struct {
	door
	t       *testing.T
	config  manager.Config
	http    string
	running *manager.Running
	admin   *client.Client
	open    func(*cluster, ca.Bundle) door
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// throughEachDoor runs a test once for each door. Its cluster has the kinds widget, leader and session.
func throughEachDoor(t *testing.T, test func(*cluster)) {
	throughDoors(t, map[string]opener{"Go": openGo, "gRPC": openGRPC, "HTTP": openHTTP}, test)
}

type opener = func(*cluster, ca.Bundle) door

// throughDoors is like throughEachDoor, for some of the doors.
func throughDoors(t *testing.T, doors map[string]opener, test func(*cluster)) {
	t.Parallel()
	for name, open := range doors {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := &cluster{t: t, http: testcluster.ReservePort(t), open: open}
			c.config = manager.Config{
				StateDir: holdfasttest.Dir(t), Remote: testcluster.ReservePort(t), HTTP: manager.HTTP{Listen: []string{"tcp://" + c.http}},
				Logger: slog.New(slog.DiscardHandler),
			}
			c.start()

			for _, kind := range []string{"widget", "leader", "session"} {
				must(c.admin.Control().CreateExtension(c.context(), &api.CreateExtensionRequest{Annotations: &api.Annotations{Name: kind}}))
			}
			c.door = c.scoped(api.KindRight{Kind: "widget", Write: true}, api.KindRight{Kind: "leader", NamePrefix: "painter", Write: true})
			test(c)
		})
	}
}

func (c *cluster) context() context.Context { return testcluster.Context(c.t, testcluster.Timeout) }

func (c *cluster) start() {
	c.running = holdfasttest.Start(c.t, c.config)
	c.admin = holdfasttest.Connect(c.t, c.running)
}

// refound begins a new incarnation, as a restore does.
func (c *cluster) refound() {
	c.ok(c.running.Stop())
	must(manager.ForceNewCluster(c.config.StateDir, "", nil, manager.Refounding{}, nil))
	c.start()
	testcluster.Wait(c.t, "the door to reconnect", func(context.Context) error {
		_, err := c.list("widget", "")
		return err
	})
}

const user = "program"

func (c *cluster) scoped(rights ...api.KindRight) door {
	key, request, err := ca.NewRequest()
	r := &holdfast.IssueScopedCertificateRequest{
		Name: user, CSR: must(request, err), Scope: &api.ClientScope{Kinds: rights}, TTL: types.DurationProto(time.Hour),
	}

	var issued *holdfast.IssueCertificateResponse
	testcluster.Wait(c.t, "a scoped certificate", func(ctx context.Context) (err error) { // it needs the newest format
		issued, err = c.admin.Scopes().IssueScopedCertificate(ctx, r)
		return err
	})
	return c.open(c, ca.Bundle{Key: key, Chain: issued.Certificate, Roots: issued.Roots})
}

// asAdmin returns the door with a certificate that has no scope.
func (c *cluster) asAdmin() door {
	key, request, err := ca.NewRequest()
	r := &holdfast.IssueCertificateRequest{Name: "admin", CSR: must(request, err), TTL: types.DurationProto(time.Hour)}
	issued := must(c.admin.Cluster().IssueCertificate(c.context(), r))
	return c.open(c, ca.Bundle{Key: key, Chain: issued.Certificate, Roots: issued.Roots})
}

func tlsOf(b ca.Bundle) *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{must(tls.X509KeyPair(b.Chain, b.Key))}}
	config.RootCAs.AppendCertsFromPEM(b.Roots)
	return config
}

func (c *cluster) ok(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) fails(err error, kind errkind.Kind) {
	c.t.Helper()
	if err == nil || !errkind.Is(err, kind) {
		c.t.Errorf("got %v, want %v", err, kind)
	}
}

func (c *cluster) equal(got, want any) {
	c.t.Helper()
	if got != want {
		c.t.Errorf("got %v, want %v", got, want)
	}
}

// add creates an item, and returns it as it is stored.
func (c *cluster) add(i item) item {
	c.t.Helper()
	c.ok(c.create(i, guard{}))
	return must(c.get(i.kind, i.name))
}

func (c *cluster) awaitRemoval(i item) {
	c.t.Helper()
	changes := must(c.watch(i.kind, i.name, i.version, 1))
	c.equal(changes[0], "remove "+i.name)
}
