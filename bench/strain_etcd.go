package main

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"holdfast/internal/wire/connection"
)

type etcdStrainer struct {
	cluster *etcd
	all     *clientv3.Client
}

func (e *etcd) dial(endpoints ...string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{
		Endpoints: endpoints, TLS: e.tls, DialTimeout: time.Second, Logger: zap.NewNop(),
		DialOptions: connection.StaticWindows(), // as Holdfast's client has them
	})
}

func (e *etcd) strainer(context.Context) (strainer, error) {
	all, err := e.dial(e.clientURL(0), e.clientURL(1), e.clientURL(2))
	return etcdStrainer{e, all}, err
}

func (s etcdStrainer) close() error { return s.all.Close() }

func (s etcdStrainer) status(ctx context.Context) (leader int, term uint64, err error) {
	err = wait(ctx, "etcd's leader", s.cluster.log, func(ctx context.Context) error { // it may still be busy with the last disturbance
		for i := range members {
			once, done := context.WithTimeout(ctx, time.Second)
			st, err := s.all.Status(once, s.cluster.clientURL(i))
			done()
			if err == nil && st.Leader == st.Header.MemberId {
				leader, term = i, st.RaftTerm
				return nil
			}
		}
		return errors.New("no member leads")
	})
	return leader, term, err
}

// write gives up after a second, since etcd drops a write that it has forwarded to a dead leader, and reports that only after seven.
func (s etcdStrainer) write(ctx context.Context, name string, bytes int) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	r, err := s.all.Put(ctx, name, strings.Repeat("x", bytes))
	if err != nil {
		return 0, err
	}
	return uint64(r.Header.Revision), nil //nolint:gosec // not negative
}

func (s etcdStrainer) remove(ctx context.Context, name string) error {
	_, err := s.all.Delete(ctx, name)
	return err
}

func (s etcdStrainer) has(ctx context.Context, member int, name string) error {
	c, err := s.cluster.dial(s.cluster.clientURL(member))
	if err != nil {
		return err
	}
	r, err := c.Get(ctx, name, clientv3.WithSerializable())
	if err == nil && len(r.Kvs) == 0 {
		err = errors.New("not found")
	}
	return errors.Join(err, c.Close())
}

func (s etcdStrainer) getAt(ctx context.Context, name string, revision uint64) error {
	_, err := s.all.Get(ctx, name, clientv3.WithRev(int64(revision))) //nolint:gosec // it was an int64
	return err
}

func (s etcdStrainer) stall(ctx context.Context, member int, after uint64) error {
	c, err := s.cluster.dial(s.cluster.clientURL(member))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { c.Close() })                      //nolint:errcheck,gosec // nothing is read
	stream, err := pb.NewWatchClient(c.ActiveConnection()).Watch(ctx) // etcd's client would read the events into a buffer
	if err != nil {
		return err
	}
	start := int64(after) + 1 //nolint:gosec // as above
	create := &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, PrevKv: true, StartRevision: start}
	return stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
}

// expire gives all objects one lease.
func (s etcdStrainer) expire(ctx context.Context, names []string, ttl time.Duration) error {
	lease, err := s.all.Grant(ctx, int64(ttl.Seconds()))
	if err != nil {
		return err
	}
	var puts []clientv3.Op
	for _, name := range names {
		puts = append(puts, clientv3.OpPut(name, value, clientv3.WithLease(lease.ID)))
	}
	_, err = s.all.Txn(ctx).Then(puts...).Commit()
	return err
}

func (s etcdStrainer) count(ctx context.Context, prefix string) (int, error) {
	r, err := s.all.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return 0, err
	}
	return int(r.Count), nil
}

// snapshot downloads one snapshot after another. etcd's own Raft snapshots do not contain its keys.
func (s etcdStrainer) snapshot(ctx context.Context) error {
	return repeatedly(1, func(ctx context.Context, _ int) error {
		r, err := s.all.SnapshotWithVersion(ctx)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, r.Snapshot)
		return errors.Join(err, r.Snapshot.Close())
	})(ctx)
}
