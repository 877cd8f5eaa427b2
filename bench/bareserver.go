package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"

	"holdfast/api"
	hf "holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/receive"
	"holdfast/internal/wire/codec"
)

const (
	bareGet     = "/docker.swarmkit.v1.Control/GetService"
	bareCreate  = "/docker.swarmkit.v1.Control/CreateService"
	bareConfirm = "/bare/Confirm" // between members
	bareAppend  = "/bare/Append"
)

// bareServer is a member's process. Only the leader has peers.
type bareServer struct {
	replies       map[string]codec.Raw
	reads, writes batches
	ids           atomic.Int64
}

// serveBare runs a member.
func serveBare(addr, bundle, log string, peers []string) error {
	data, err := os.ReadFile(bundle) //nolint:gosec // written by start
	if err != nil {
		return err
	}
	b, err := ca.ParseBundle(data)
	if err != nil {
		return err
	}
	keys := ca.NewKeychain(time.Now)
	if err := keys.Replace(b); err != nil {
		return err
	}
	file, err := os.Create(log) //nolint:gosec // in the folder that start made
	if err != nil {
		return err
	}
	store, err := newBareStore()
	if err != nil {
		return err
	}
	disk := &bareDisk{file: file}
	s := &bareServer{writes: batches{do: func(data []byte) error { return errors.Join(disk.append(data), store.apply(data)) }}}
	if s.replies, err = bareReplies(); err != nil {
		return err
	}
	if len(peers) > 0 {
		var conns []*grpc.ClientConn
		for _, peer := range peers {
			conn, err := dial(peer, grpc.WithTransportCredentials(keys.Client()), grpc.WithDefaultCallOptions(grpc.WaitForReady(true)))
			if err != nil {
				return err
			}
			conns = append(conns, conn)
		}
		s.reads.do = func(data []byte) error { return first(conns, bareConfirm, data) }
		s.writes.do = func(data []byte) error {
			own := make(chan error, 1)
			go func() { own <- disk.append(data) }()
			if err := first(conns, bareAppend, data); err != nil {
				return err
			}
			return errors.Join(<-own, store.apply(data))
		}
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	const workers, window = 512, 4 << 20 // as managerd
	return grpc.NewServer(
		grpc.Creds(keys.Server()), grpc.ForceServerCodecV2(codec.New()), grpc.MaxSendMsgSize(64<<20), grpc.MaxRecvMsgSize(64<<20),
		grpc.NumStreamWorkers(workers), grpc.StaticStreamWindowSize(receive.Window), grpc.StaticConnWindowSize(window),
		grpc.UnknownServiceHandler(s.handle),
	).Serve(l)
}

func (s *bareServer) handle(_ any, stream grpc.ServerStream) error {
	var request codec.Raw
	if err := stream.RecvMsg(&request); err != nil {
		return err
	}
	method, _ := grpc.MethodFromServerStream(stream)
	var err error
	switch method {
	case bareGet:
		err = s.reads.wait(nil)
	case bareCreate, hf.Objects_Txn_FullMethodName:
		var services []*api.Service
		if services, err = bareServices(method, request); err == nil {
			err = s.create(services)
		}
	case bareAppend:
		err = s.writes.wait(request)
	}
	if err != nil {
		return err
	}
	return stream.SendMsg(s.replies[method])
}

func (s *bareServer) create(services []*api.Service) error {
	var entry []byte
	for _, service := range services {
		service.ID = fmt.Sprintf("%025d", s.ids.Add(1))
		var err error
		if entry, err = appendBare(entry, service); err != nil {
			return err
		}
	}
	return s.writes.wait(entry)
}

// first sends data to all peers, and returns when the first one has answered.
func first(peers []*grpc.ClientConn, method string, data []byte) error {
	answers := make(chan error, len(peers))
	for _, peer := range peers {
		go func() {
			var reply codec.Raw
			answers <- peer.Invoke(context.Background(), method, codec.Raw(data), &reply)
		}()
	}
	return <-answers
}

// bareDisk is a log without checksums, encryption or an index.
type bareDisk struct {
	mu   sync.Mutex
	file *os.File
}

func (d *bareDisk) append(data []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, err := d.file.Write(data); err != nil {
		return err
	}
	return unix.Fdatasync(int(d.file.Fd()))
}

// batches gathers what calls wait for, so that calls at the same time share the work.
type batches struct {
	do func(data []byte) error

	mu      sync.Mutex
	running int
	next    *batch
}

type batch struct {
	data []byte
	done chan struct{}
	err  error
}

// wait returns when the data was handled, in a batch that began after the call.
func (b *batches) wait(data []byte) error {
	const most = 2 // batches at once
	b.mu.Lock()
	if b.next == nil {
		b.next = &batch{done: make(chan struct{})}
	}
	own := b.next
	own.data = append(own.data, data...)
	if b.running < most {
		b.running++
		go b.run()
	}
	b.mu.Unlock()
	<-own.done
	return own.err
}

func (b *batches) run() {
	for {
		b.mu.Lock()
		now := b.next
		b.next = nil
		if now == nil {
			b.running--
			b.mu.Unlock()
			return
		}
		b.mu.Unlock()
		now.err = b.do(now.data)
		close(now.done)
	}
}
