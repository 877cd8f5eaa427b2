package member

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/internal/rpc/connection"
)

// Limits of what is sent. Messages that are dropped do no harm: the leader asks again.
const (
	sendTimeout = 5 * time.Second
	maxWaiting  = 64 // messages for one member
)

// dial returns a connection to a manager of the swarm. It sends no pings, because SwarmKit's servers end connections that ping more often than
// every five minutes.
func dial(addr string, creds credentials.TransportCredentials) (*grpc.ClientConn, error) {
	never := keepalive.ClientParameters{Time: math.MaxInt64}
	return connection.New(addr, creds, time.Second, grpc.WithKeepaliveParams(never))
}

// conns keeps a connection to each manager. Its methods may be called from any goroutine.
type conns struct {
	creds credentials.TransportCredentials

	mu  sync.Mutex
	all map[string]*grpc.ClientConn
}

func (c *conns) to(addr string) (*grpc.ClientConn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if conn := c.all[addr]; conn != nil {
		return conn, nil
	}
	conn, err := dial(addr, c.creds)
	if err == nil {
		c.all[addr] = conn
	}
	return conn, err
}

func (c *conns) close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var errs []error
	for _, conn := range c.all {
		errs = append(errs, conn.Close())
	}
	c.all = map[string]*grpc.ClientConn{}
	return errors.Join(errs...)
}

// peers sends messages to the other members, to each in order. run must be called before send.
type peers struct {
	id      uint64 // of this member
	conns   *conns
	roster  *roster
	logger  *slog.Logger
	removed func() // called when another member says that this one was removed

	ctx    context.Context //nolint:containedctx // ends the goroutines
	group  sync.WaitGroup
	queues map[uint64]chan *pb.Message
}

// send queues a message. It must be called from one goroutine.
func (p *peers) send(m *pb.Message) {
	queue := p.queues[m.GetTo()]
	if queue == nil {
		queue = make(chan *pb.Message, maxWaiting)
		p.queues[m.GetTo()] = queue
		p.group.Go(func() { p.run(m.GetTo(), queue) })
	}
	select {
	case queue <- m:
	default:
	}
}

// probe sends each member a message that changes nothing there. A member that knows that this one was removed answers so, and a leader that had
// given this one up tries again. It has no term, since a higher one would end the leader's.
func (p *peers) probe() {
	for id := range p.roster.members() {
		if id != p.id {
			p.send(&pb.Message{Type: pb.MsgHeartbeatResp.Enum(), From: new(p.id), To: new(id)})
		}
	}
}

func (p *peers) run(to uint64, queue <-chan *pb.Message) {
	for {
		select {
		case <-p.ctx.Done():
			return
		case m := <-queue:
			err := p.deliver(p.roster.addr(to), m)
			if saysRemoved(err) {
				p.removed()
			}
			if err != nil && p.ctx.Err() == nil {
				p.logger.Debug("could not answer a manager of the swarm", "raft", to, "addr", p.roster.addr(to), "err", err)
			}
		}
	}
}

func (p *peers) deliver(addr string, m *pb.Message) error {
	if addr == "" {
		return errors.New("its address is not known")
	}
	conn, err := p.conns.to(addr)
	if err != nil {
		return err
	}
	data, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(p.ctx, sendTimeout)
	defer cancel()
	_, err = api.NewRaftClient(conn).ProcessRaftMessage(ctx, &api.ProcessRaftMessageRequest{Message: data})
	return err
}

// saysRemoved reports whether SwarmKit refused a call because the caller is not a member any more, or not a node.
func saysRemoved(err error) bool {
	s := status.Convert(err)
	return s.Code() == codes.NotFound && strings.Contains(s.Message(), "member was removed") ||
		s.Code() == codes.PermissionDenied && strings.Contains(s.Message(), "was removed from swarm")
}
