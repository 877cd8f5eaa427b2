package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	hf "holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/wire/codec"
)

// bare does the least that the others must do, and nothing else: its replies are ready, and nobody checks rights or specs. Before it
// answers a get, it asks another member. Before it answers a write, two members have it on disk, and in the least store that go-memdb
// allows. So no server does much better with these clients on the same machine.
type bare struct {
	addr    string
	running []*exec.Cmd
	keys    *ca.Keychain
}

func (*bare) name() string { return "bare" }

func (b *bare) processes() []*exec.Cmd { return b.running }
func (b *bare) stop() error            { return kill(b.running) }

func (b *bare) restart(context.Context) error { return errors.New("there is nothing to restart") }

func (b *bare) start(ctx context.Context, dir, gogc string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	root, err := ca.NewRoot(time.Now())
	if err != nil {
		return err
	}
	bundle, err := root.NewBundle(ca.Identity{Name: "bare", Role: ca.Manager, Cluster: "bare"}, ca.Life(time.Now(), 24*time.Hour))
	if err != nil {
		return err
	}
	file := filepath.Join(dir, "bundle.pem")
	if err := os.WriteFile(file, bundle.Encode(), 0o600); err != nil {
		return err
	}
	free, err := ports(members)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	var log *output
	var peers []string
	for i := range members {
		b.addr = fmt.Sprintf("127.0.0.1:%d", free[i])
		args := []string{b.name(), b.addr, file, filepath.Join(dir, fmt.Sprint("log", i))}
		if i == members-1 {
			args = append(args, peers...) // this one leads
		}
		var cmd *exec.Cmd
		if cmd, log, err = member(gogc, self, args...); err != nil {
			return err
		}
		b.running, peers = append(b.running, cmd), append(peers, b.addr)
	}
	b.keys = ca.NewKeychain(time.Now)
	if err := b.keys.Replace(bundle); err != nil {
		return err
	}
	return wait(ctx, "the bare server", log, func(ctx context.Context) error {
		c, err := b.connect()
		if err != nil {
			return err
		}
		return errors.Join(c.get(ctx, "x"), c.close())
	})
}

func (b *bare) connect() (client, error) {
	conn, err := dial(b.addr, grpc.WithTransportCredentials(b.keys.Client()))
	return managerClient{ClientConnInterface: conn, Closer: conn}, err
}

// bareReplies returns the reply of each method: one object, or as many as the works ask for.
func bareReplies() (map[string]codec.Raw, error) {
	object := func(i int) *api.Service {
		return &api.Service{ID: fmt.Sprintf("%025d", i), Spec: *spec(fmt.Sprintf("list-%09d", i))}
	}
	objects := func(n int) (all []*hf.Object) {
		for i := range n {
			o := &hf.Object{}
			o.SetValue(object(i))
			all = append(all, o)
		}
		return all
	}
	keys := objects(perTxn)
	for _, o := range keys { // the clients ask for no more
		o.GetService().Spec = api.ServiceSpec{Annotations: api.Annotations{Name: o.GetService().Spec.Annotations.Name}}
	}
	replies := map[string]codec.Raw{}
	for method, m := range map[string]interface{ Marshal() ([]byte, error) }{
		bareGet:                        &api.GetServiceResponse{Service: object(1)},
		bareCreate:                     &api.CreateServiceResponse{Service: object(1)},
		hf.Objects_Txn_FullMethodName:  &hf.TxnResponse{Objects: keys},
		hf.Objects_List_FullMethodName: &hf.ListResponse{Objects: objects(listed)},
	} {
		data, err := m.Marshal()
		if err != nil {
			return nil, err
		}
		replies[method] = data
	}
	return replies, nil
}
