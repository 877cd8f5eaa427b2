package main

import (
	"fmt"
	"slices"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
)

// logsServer is the Logs service of the fake. Each task prints the same lines, and the first one also what was asked for.
type logsServer struct {
	api.UnimplementedLogsServer
	f *fake
}

func (s logsServer) SubscribeLogs(r *api.SubscribeLogsRequest, stream api.Logs_SubscribeLogsServer) error {
	s.f.mu.Lock()
	defer s.f.mu.Unlock()
	at := int64(1_700_000_100)
	send := func(t *api.Task, to api.LogStream, text string) error {
		at++
		return stream.Send(&api.SubscribeLogsMessage{Messages: []api.LogMessage{{
			Context:   api.LogContext{ServiceID: t.ServiceID, NodeID: t.NodeID, TaskID: t.ID},
			Timestamp: &types.Timestamp{Seconds: at, Nanos: 5_000_000}, Stream: to, Data: []byte(text),
			Attrs: []api.LogAttr{{Key: "b", Value: "x,y"}, {Key: "a", Value: "1"}},
		}}})
	}
	first := fmt.Sprintf("tail %d, since %d, follow %v\n", r.Options.Tail, r.Options.Since.GetSeconds(), r.Options.Follow)
	lost := false
	for _, t := range s.f.tasks {
		if !slices.Contains(r.Selector.ServiceIDs, t.ServiceID) && !slices.Contains(r.Selector.TaskIDs, t.ID) {
			continue
		}
		if t.Status.State == api.TaskState_ORPHANED {
			lost = true
			continue
		}
		if t.Status.State == api.TaskState_FAILED { // it ran before the others
			at -= 60
		}
		if t.Status.State == api.TaskState_SHUTDOWN { // it ran before the others, and its node is slow
			at -= 120
			if err := stream.Send(&api.SubscribeLogsMessage{Notices: []string{"waiting for the logs of node one"}}); err != nil {
				return err
			}
		}
		for _, text := range []string{first, "a \x1b[31mred\x1b[0m word\n", "the begin", " and the end\n"} {
			if text == "" {
				continue
			}
			if err := send(t, api.LogStreamStdout, text); err != nil {
				return err
			}
		}
		if err := send(t, api.LogStreamStderr, "a fault\n"); err != nil {
			return err
		}
		first = ""
	}
	if r.Options.Follow {
		return stream.Send(&api.SubscribeLogsMessage{Notices: []string{"node twin: its logs are missing: it is down"}})
	}
	if lost {
		return errkind.Status(errkind.New(errkind.Refused, "some logs are missing: node twin: it is down")).Err()
	}
	return nil
}
