package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"holdfast/api"
	hf "holdfast/api/holdfast"
	hfclient "holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/connection"
)

// holdfast is a cluster of managers. Without controllers, nothing but the clients writes to it, as with etcd.
type holdfast struct {
	controllers        bool
	plain              bool // the clients are gRPC's generated ones, without request IDs and retries
	old                bool // the program is that of an earlier commit
	servesHTTP         bool
	program, dir, gogc string
	ports              []int // for gRPC, and for HTTP
	running            []*exec.Cmd
	log                *output
	bundle             ca.Bundle
	keys               *ca.Keychain
	delay              time.Duration  // added to each round trip between the managers
	proxies            []net.Listener // that add it, one in front of each manager
}

const (
	withControllers = "controllers" // names a cluster whose controllers also make a task for each service
	plainGRPC       = "grpc"        // names a cluster that is not called through Holdfast's client
)

func (h *holdfast) name() string {
	switch {
	case h.old:
		return released
	case h.controllers:
		return withControllers
	case h.plain:
		return plainGRPC
	}
	return "holdfast"
}

func (h *holdfast) processes() []*exec.Cmd { return h.running }

func (h *holdfast) stop() error {
	err := kill(h.running)
	for _, l := range h.proxies {
		err = errors.Join(err, l.Close())
	}
	return err
}

// delayPeers puts a proxy in front of each manager, if the round trips are to be longer.
func (h *holdfast) delayPeers() error {
	for i := 0; h.delay > 0 && i < members; i++ {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		h.proxies = append(h.proxies, l)
		go delay(l, h.addr(i), h.delay/2)
	}
	return nil
}

// advertised returns the address at which the other managers reach one.
func (h *holdfast) advertised(i int) string {
	if h.delay > 0 {
		return h.proxies[i].Addr().String()
	}
	return h.addr(i)
}

func (h *holdfast) start(ctx context.Context, dir, gogc string) (err error) {
	h.dir, h.gogc = dir, gogc
	if h.ports, err = ports(2 * members); err != nil {
		return err
	}
	if err := h.delayPeers(); err != nil {
		return err
	}
	args := []string{
		"init", "--state-dir", h.state(0), "--advertise-remote-api", h.advertised(0), fmt.Sprint("--no-controllers=", !h.controllers),
	}
	if out, err := exec.CommandContext(ctx, h.program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	if err := h.launch(0); err != nil {
		return err
	}
	var token string
	err = wait(ctx, "the first manager", h.log, func(ctx context.Context) error {
		token, err = h.introduce(ctx)
		return err
	})
	if err != nil {
		return err
	}
	for i := 1; i < members; i++ {
		if err := h.launch(i, "--join-addr", h.addr(0), "--join-token", token); err != nil {
			return err
		}
	}
	return h.ready(ctx)
}

func (h *holdfast) state(i int) string  { return filepath.Join(h.dir, fmt.Sprint("m", i)) }
func (h *holdfast) socket(i int) string { return filepath.Join(h.dir, fmt.Sprint(i, ".sock")) }
func (h *holdfast) addr(i int) string   { return fmt.Sprintf("127.0.0.1:%d", h.ports[i]) }

func (h *holdfast) launch(i int, more ...string) error {
	if h.servesHTTP {
		more = append(more, "--listen-http-api", "tcp://"+h.httpAddr(i))
	}
	cmd, log, err := member(h.gogc, h.program, append([]string{
		"--state-dir", h.state(i), "--listen-control-api", "unix://" + h.socket(i), "--listen-remote-api", h.addr(i),
		"--advertise-remote-api", h.advertised(i),
	}, more...)...)
	h.running, h.log = append(h.running, cmd), log
	return err
}

// introduce gets a certificate for the clients, and the token for managers.
func (h *holdfast) introduce(ctx context.Context) (token string, err error) {
	conn, err := dial("unix://"+h.socket(0), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	clusters, err := api.NewControlClient(conn).ListClusters(ctx, &api.ListClustersRequest{})
	if err != nil || len(clusters.Clusters) == 0 {
		return "", errors.Join(err, errors.New("there is no cluster yet"))
	}
	if err := raiseQuota(ctx, api.NewControlClient(conn), clusters.Clusters[0]); err != nil {
		return "", err
	}

	key, request, err := ca.NewRequest()
	if err != nil {
		return "", err
	}
	r, err := hf.NewClusterClient(conn).IssueCertificate(ctx, &hf.IssueCertificateRequest{Name: "bench", CSR: request, TTL: types.DurationProto(24 * time.Hour)})
	if err != nil {
		return "", err
	}
	h.keys, h.bundle = ca.NewKeychain(time.Now), ca.Bundle{Chain: r.Certificate, Key: key, Roots: r.Roots}
	return clusters.Clusters[0].RootCA.JoinTokens.Manager, h.keys.Replace(h.bundle)
}

func raiseQuota(ctx context.Context, control api.ControlClient, c *api.Cluster) error {
	c.Spec.ResourceQuota = &api.ResourceQuota{Bytes: quotaBytes}
	_, err := control.UpdateCluster(ctx, &api.UpdateClusterRequest{ClusterID: c.ID, ClusterVersion: &c.Meta.Version, Spec: &c.Spec})
	return err
}

func dial(target string, opts ...grpc.DialOption) (*grpc.ClientConn, error) {
	calls := grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New()), grpc.MaxCallRecvMsgSize(64<<20))
	return grpc.NewClient(target, append(append(opts, calls), connection.StaticWindows()...)...)
}

// ready waits until all members vote, and a client can read.
func (h *holdfast) ready(ctx context.Context) error {
	return wait(ctx, "three voters", h.log, func(ctx context.Context) error {
		c, err := h.connect()
		if err != nil {
			return err
		}
		conn, _ := c.(managerClient)
		st, err := hf.NewClusterClient(conn).Status(ctx, &hf.StatusRequest{})
		voters := 0
		for _, m := range st.GetMembers() {
			if m.Role == "voter" && m.Reachable {
				voters++
			}
		}
		if err == nil && voters != members {
			err = fmt.Errorf("%d voters", voters)
		}
		return errors.Join(err, c.close())
	})
}

func (h *holdfast) restart(ctx context.Context) error {
	if err := kill(h.running); err != nil {
		return err
	}
	h.running = nil
	for i := range members {
		if err := os.Remove(h.socket(i)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if err := h.launch(i); err != nil {
			return err
		}
	}
	return wait(ctx, "a read", h.log, func(ctx context.Context) error {
		c, err := h.connect()
		if err != nil {
			return err
		}
		conn, _ := c.(managerClient)
		_, err = api.NewControlClient(conn).ListClusters(ctx, &api.ListClustersRequest{})
		return errors.Join(err, c.close())
	})
}

// connect connects to the leader.
func (h *holdfast) connect() (client, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	var errs []error
	for i := range members {
		conn, err := dial(h.addr(i), grpc.WithTransportCredentials(h.keys.Client()))
		if err != nil {
			return nil, err
		}
		members, err := hf.NewClusterClient(conn).Members(ctx, &hf.MembersRequest{})
		for _, m := range members.GetMembers() {
			switch {
			case !m.Leader || m.Addr != h.advertised(i):
			case h.plain:
				return managerClient{ClientConnInterface: conn, Closer: conn}, nil
			default:
				own, err := hfclient.New(hfclient.Options{Endpoints: []string{h.addr(i)}, Certificate: h.bundle.Encode()})
				if err != nil {
					return nil, errors.Join(err, conn.Close())
				}
				return managerClient{ClientConnInterface: own.Conn(), Closer: own, own: own, member: i}, conn.Close()
			}
		}
		errs = append(errs, err, conn.Close())
	}
	return nil, fmt.Errorf("no manager leads: %w", errors.Join(errs...))
}

type managerClient struct {
	grpc.ClientConnInterface
	io.Closer
	own    *hfclient.Client // nil for a plain connection
	member int              // the position of the manager that own calls
}

func (c managerClient) close() error { return c.Close() }

func spec(name string) *api.ServiceSpec {
	return &api.ServiceSpec{
		Annotations: api.Annotations{Name: name, Labels: map[string]string{"filler": filler}},
		Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "nginx:latest"}}},
		Mode:        &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
	}
}

func (c managerClient) create(ctx context.Context, name string) (string, error) {
	r, err := api.NewControlClient(c).CreateService(ctx, &api.CreateServiceRequest{Spec: spec(name)})
	return r.GetService().GetID(), errkind.FromStatus(err)
}

func (c managerClient) put(ctx context.Context, name string) error {
	_, err := c.create(ctx, name)
	return err
}

func (c managerClient) createAll(ctx context.Context, names []string) ([]string, error) {
	r := &hf.TxnRequest{KeysOnly: true} // etcd does not send the objects back, either
	for _, name := range names {
		o := &hf.Object{}
		o.SetValue(&api.Service{Spec: *spec(name)})
		r.Operations = append(r.Operations, &hf.Operation{Op: &hf.Operation_Create{Create: o}})
	}
	done, err := hf.NewObjectsClient(c).Txn(ctx, r)
	var keys []string
	for _, o := range done.GetObjects() {
		keys = append(keys, o.GetService().GetID())
	}
	return keys, errkind.FromStatus(err)
}

func (c managerClient) get(ctx context.Context, key string) error {
	_, err := api.NewControlClient(c).GetService(ctx, &api.GetServiceRequest{ServiceID: key})
	return errkind.FromStatus(err)
}

func (c managerClient) list(ctx context.Context, prefix string, n int) error {
	r, err := hf.NewObjectsClient(c).List(ctx, &hf.ListRequest{Kind: hf.Kind_KIND_SERVICE, Selector: hf.Selector{NamePrefixes: []string{prefix}}})
	if err == nil && len(r.Objects) != n {
		return fmt.Errorf("listed %d, want %d", len(r.Objects), n)
	}
	return errkind.FromStatus(err)
}

func (c managerClient) listBytes(ctx context.Context, prefix string, n int) error {
	r := &hf.ListRequest{Kind: hf.Kind_KIND_SERVICE, Selector: hf.Selector{NamePrefixes: []string{prefix}}}
	var reply codec.Raw
	err := c.Invoke(ctx, hf.Objects_List_FullMethodName, r, &reply)
	if err == nil && len(reply) < n*len(filler) {
		return fmt.Errorf("the list has %d bytes", len(reply))
	}
	return errkind.FromStatus(err)
}

func (c managerClient) watch(ctx context.Context, prefix string, n int, seen func(int)) error {
	s, err := hf.NewWatchClient(c).Watch(ctx)
	if err != nil {
		return err
	}
	for range n {
		create := &hf.CreateWatcher{Kinds: []hf.Kind{hf.Kind_KIND_SERVICE}, Selector: hf.Selector{NamePrefixes: []string{prefix}}}
		err := s.Send(&hf.WatchRequest{Request: &hf.WatchRequest_Create{Create: create}})
		if err != nil && !errors.Is(err, io.EOF) { // the stream has ended, and Recv says why
			return err
		}
	}
	for synced := 0; synced < n; {
		r, err := s.Recv()
		if err != nil || r.GetCanceled() != nil {
			return fmt.Errorf("watch: %v, %w", r, err)
		}
		if r.GetSynced() != nil {
			synced++
		}
	}
	go func() {
		for {
			r, err := s.Recv()
			if err != nil {
				return
			}
			seen(len(r.GetEvents().GetEvents()) * (1 + len(r.AlsoFor)))
		}
	}()
	return nil
}
