package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc"

	"holdfast/api"
	hf "holdfast/api/holdfast"
	hfclient "holdfast/client"
)

const strainKind = "item"

func (h *holdfast) relaunch(i int) error {
	if err := os.Remove(h.socket(i)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := h.launch(i); err != nil {
		return err
	}
	h.running[i], h.running = h.running[members], h.running[:members]
	return nil
}

// managerStrainer keeps its objects as resources.
type managerStrainer struct {
	cluster *holdfast
	all     *hfclient.Client
}

func (h *holdfast) strainer(ctx context.Context) (strainer, error) {
	all, err := hfclient.New(hfclient.Options{Endpoints: []string{h.addr(0), h.addr(1), h.addr(2)}, Certificate: h.bundle.Encode()})
	if err != nil {
		return nil, err
	}
	s := managerStrainer{h, all}
	o := &hf.Object{}
	o.SetValue(&api.Extension{Annotations: api.Annotations{Name: strainKind}})
	_, err = s.txn(ctx, &hf.Operation{Op: &hf.Operation_Create{Create: o}})
	return s, err
}

func (s managerStrainer) close() error { return s.all.Close() }

func (s managerStrainer) txn(ctx context.Context, operations ...*hf.Operation) (revision uint64, err error) {
	r, err := s.all.Objects().Txn(ctx, &hf.TxnRequest{Operations: operations, KeysOnly: true})
	return r.GetRevision(), err
}

func createItem(name string, bytes int, ttl *types.Duration) *hf.Operation {
	o := &hf.Object{}
	payload := &types.Any{TypeUrl: "bytes", Value: []byte(strings.Repeat("x", bytes))}
	o.SetValue(&api.Resource{Kind: strainKind, Annotations: api.Annotations{Name: name}, Payload: payload, TTL: ttl})
	return &hf.Operation{Op: &hf.Operation_Create{Create: o}}
}

func getItem(name string) *hf.GetRequest {
	return &hf.GetRequest{Kind: hf.Kind_KIND_RESOURCE, ResourceKind: strainKind, Name: name}
}

func (s managerStrainer) status(ctx context.Context) (leader int, term uint64, err error) {
	st, err := s.all.Cluster().Status(ctx, &hf.StatusRequest{})
	for _, m := range st.GetMembers() {
		if m.Leader {
			leader = slices.IndexFunc(s.cluster.ports, func(port int) bool { return strings.HasSuffix(m.Addr, fmt.Sprint(":", port)) })
		}
	}
	return leader, st.GetTerm(), err
}

func (s managerStrainer) write(ctx context.Context, name string, bytes int) (uint64, error) {
	return s.txn(ctx, createItem(name, bytes, nil))
}

func (s managerStrainer) remove(ctx context.Context, name string) error {
	found, err := s.all.Objects().Get(ctx, getItem(name))
	if err == nil {
		remove := &hf.Remove{Kind: hf.Kind_KIND_RESOURCE, ID: found.Object.GetResource().ID}
		_, err = s.txn(ctx, &hf.Operation{Op: &hf.Operation_Remove{Remove: remove}})
	}
	return err
}

func (s managerStrainer) dial(member int) (*grpc.ClientConn, error) {
	return dial(s.cluster.addr(member), grpc.WithTransportCredentials(s.cluster.keys.Client()))
}

func (s managerStrainer) has(ctx context.Context, member int, name string) error {
	conn, err := s.dial(member)
	if err != nil {
		return err
	}
	_, err = hf.NewObjectsClient(conn).Get(hfclient.ReadLocal(ctx), getItem(name))
	return errors.Join(err, conn.Close())
}

func (s managerStrainer) getAt(ctx context.Context, name string, revision uint64) error {
	_, err := s.all.Objects().Get(hfclient.ReadAt(ctx, revision), getItem(name))
	return err
}

func (s managerStrainer) stall(ctx context.Context, member int, after uint64) error {
	conn, err := s.dial(member)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { conn.Close() }) //nolint:errcheck,gosec // nothing is read
	stream, err := hf.NewWatchClient(conn).Watch(ctx)
	if err != nil {
		return err
	}
	create := &hf.CreateWatcher{Kinds: []hf.Kind{hf.Kind_KIND_RESOURCE}, Previous: true, Start: &hf.CreateWatcher_After{After: after}}
	return stream.Send(&hf.WatchRequest{Request: &hf.WatchRequest_Create{Create: create}})
}

func (s managerStrainer) expire(ctx context.Context, names []string, ttl time.Duration) error {
	var operations []*hf.Operation
	for _, name := range names {
		operations = append(operations, createItem(name, len(value), types.DurationProto(ttl)))
	}
	_, err := s.txn(ctx, operations...)
	return err
}

func (s managerStrainer) count(ctx context.Context, prefix string) (int, error) {
	selector := hf.Selector{Where: ".kind=" + strainKind, NamePrefixes: []string{prefix}}
	r, err := s.all.Objects().List(ctx, &hf.ListRequest{Kind: hf.Kind_KIND_RESOURCE, Selector: selector, Limit: 1, KeysOnly: true})
	return len(r.GetObjects()), err
}

// snapshot makes all managers write one Raft snapshot after another.
func (s managerStrainer) snapshot(ctx context.Context) error {
	setInterval := func(entries uint64) error {
		ctx := context.WithoutCancel(ctx)
		clusters, err := s.all.Control().ListClusters(ctx, &api.ListClustersRequest{})
		if err != nil {
			return err
		}
		c := clusters.Clusters[0]
		c.Spec.Raft.SnapshotInterval = entries
		_, err = s.all.Control().UpdateCluster(ctx, &api.UpdateClusterRequest{ClusterID: c.ID, ClusterVersion: &c.Meta.Version, Spec: &c.Spec})
		return err
	}
	if err := setInterval(1); err != nil {
		return err
	}
	<-ctx.Done()
	return setInterval(0)
}
