package logs

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state/store"
)

// Config configures a Server. All fields are required.
type Config struct {
	Store Store
	// Read returns a view that is as fresh as the call asks for.
	Read func(ctx context.Context) (store.ReadTx, error)
	Own  *Broker
	Self string // node ID of this manager
	// Dial returns a relay to the workers of the manager at an address.
	Dial func(ctx context.Context, addr string) (Relay, error)
}

// maxReaders is how many clients may read logs at once. Each has a stream to every other manager, on a connection for 1000 streams that
// also carries the writes.
const maxReaders = 500

// Server implements api.LogsServer.
type Server struct {
	api.UnimplementedLogsServer
	cfg     Config
	readers atomic.Int32
}

// New returns a Server.
func New(c Config) *Server { return &Server{cfg: c} }

// SubscribeLogs implements api.LogsServer.
func (s *Server) SubscribeLogs(q *api.SubscribeLogsRequest, stream api.Logs_SubscribeLogsServer) error {
	defer s.readers.Add(-1)
	if s.readers.Add(1) > maxReaders {
		return &errkind.Error{
			Kind: errkind.Limit, Max: strconv.Itoa(maxReaders),
			Msg: fmt.Sprintf("this manager has reached its limit of %d clients that read logs", maxReaders), Hint: "use another manager",
		}
	}
	tx, err := s.cfg.Read(stream.Context())
	if err != nil {
		return err
	}
	if q.Options == nil {
		q.Options = &api.LogSubscriptionOptions{}
	}
	if named(q.Selector) == 0 {
		return errcode.Empty.At("selector").WithHint("name a service, a task or a node by its ID")
	}
	if missing := absent(tx, q.Selector); len(missing) > 0 {
		return missing[0]
	}
	if err := rights.Of(stream.Context()).CheckLogs(tx, q.Selector); err != nil {
		return err
	}
	if err := checkOptions(q.Options); err != nil {
		return err
	}
	if o := q.Options; o.Follow && o.Tail == -1 {
		// Engines apply the tail to later tasks, too, whose first lines would be missing.
		if now, err := types.TimestampProto(time.Now()); err == nil && (o.Since == nil || o.Since.Compare(now) < 0) {
			o.Since = now
		}
		o.Tail = 0
	}
	if err := stream.SendHeader(metadata.MD{}); err != nil { // the client knows now that it is read, however quiet the tasks are
		return err
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	r := &reader{
		cfg: s.cfg, selector: q.Selector, options: q.Options, send: stream.Send, events: make(chan event),
		managers: map[string]*manager{}, at: map[string][]*manager{}, parts: map[string]*part{}, reading: map[string]*part{},
	}
	return r.run(ctx, tx)
}

// absent returns an error for each thing that a selector names and that does not exist.
func absent(tx store.ReadTx, s *api.LogSelector) (all []error) {
	note := func(exists bool, noun, id string) {
		if !exists {
			all = append(all, errcode.NotFound.New().On(noun, id))
		}
	}
	for _, id := range s.GetServiceIDs() {
		note(store.Services.Get(tx, id) != nil, store.Services.Noun(), id)
	}
	for _, id := range s.GetTaskIDs() {
		note(store.Tasks.Get(tx, id) != nil, store.Tasks.Noun(), id)
	}
	for _, id := range s.GetNodeIDs() {
		note(store.Nodes.Get(tx, id) != nil, store.Nodes.Noun(), id)
	}
	return all
}

func named(s *api.LogSelector) int {
	return len(s.GetServiceIDs()) + len(s.GetTaskIDs()) + len(s.GetNodeIDs())
}

// checkOptions refuses what engines cannot do.
func checkOptions(o *api.LogSubscriptionOptions) error {
	if o.Tail > 0 {
		return errkind.Field("options.tail", "must not be positive").WithHint("use -N-1 for the last N lines, and 0 for all")
	}
	for _, s := range o.Streams {
		if s != api.LogStreamStdout && s != api.LogStreamStderr {
			return errkind.Field("options.streams", "%v is neither standard output nor standard error", s)
		}
	}
	if o.Since != nil {
		if _, err := types.TimestampFromProto(o.Since); err != nil {
			return errkind.Field("options.since", "%v", err)
		}
	}
	return nil
}

// selected returns the tasks that a selector includes.
func selected(tx store.ReadTx, s *api.LogSelector) (map[string]*api.Task, error) {
	all := map[string]*api.Task{}
	add := func(by store.By) error {
		found, err := store.Tasks.FindAll(tx, by)
		for _, t := range found {
			all[t.ID] = t
		}
		return err
	}
	for _, id := range s.ServiceIDs {
		if err := add(store.ByServiceID(id)); err != nil {
			return nil, err
		}
	}
	for _, id := range s.NodeIDs {
		if err := add(store.ByNodeID(id)); err != nil {
			return nil, err
		}
	}
	for _, id := range s.TaskIDs {
		if t := store.Tasks.Get(tx, id); t != nil {
			all[id] = t
		}
	}
	return all, nil
}
