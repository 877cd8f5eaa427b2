package writeapi_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/handlers/writeapi"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/wire"
	"holdfast/manager/controlapi"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// reader reads the newest state.
type reader struct{ *store.MemoryStore }

func (r reader) Read(context.Context) (store.ReadTx, error) { return r.Root(), nil }

// panicking is a service whose methods panic.
type panicking struct {
	holdfast.UnimplementedObjectsServer
}

func (panicking) Txn(context.Context, *holdfast.TxnRequest) (*holdfast.TxnResponse, error) {
	panic("a fault in a handler")
}

// newServer returns a server, and a log of what it has reported.
func newServer(t *testing.T) (*writeapi.Server, *[]string) {
	var audit []string
	writes := map[string]call.Method{holdfast.Objects_Txn_FullMethodName: {Class: call.Writing, Callers: call.Operators}}
	for _, m := range api.Control_ServiceDesc.Methods {
		writes["/"+api.Control_ServiceDesc.ServiceName+"/"+m.MethodName] = call.Method{Class: call.Writing, Callers: call.Operators}
	}
	writes[api.Control_GetService_FullMethodName] = call.Method{Class: call.Reading, Callers: call.Operators}
	s := storetest.New(t)
	server := writeapi.New(s, &call.Interceptor{
		Methods: writes, Logger: slog.New(slog.DiscardHandler),
		Audit: func(e call.Event) {
			name := e.Method[strings.LastIndexByte(e.Method, '/')+1:]
			audit = append(audit, fmt.Sprintf("%s %s %q %d %t", e.Caller, name, e.Message, e.Revision, e.Err == nil))
		},
	})
	api.RegisterControlServer(server, controlapi.New(s, reader{s}))
	holdfast.RegisterObjectsServer(server, panicking{})
	return server, &audit
}

func by(ctx context.Context, role ca.Role) context.Context {
	return call.WithCaller(ctx, call.Caller{Identity: ca.Identity{Name: "jane", Role: role}})
}

// write returns a write that creates a network.
func write(t *testing.T, requestID, name string) holdfast.Write {
	t.Helper()
	request := &api.CreateNetworkRequest{Spec: &api.NetworkSpec{Annotations: api.Annotations{Name: name}}}
	data, err := request.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return holdfast.Write{Method: api.Control_CreateNetwork_FullMethodName, RequestID: requestID, Message: "why%20" + name, Request: data}
}

// Each write has its own outcome, whatever the others do, and its own line in the audit log.
func TestSend(t *testing.T) {
	server, audit := newServer(t)
	id := func(n int) string { return wire.FormatRequestID(0, fmt.Sprintf("%025d", n)) }
	writes := []struct {
		write holdfast.Write
		want  string // name of the created network, or a part of the error
	}{
		{write(t, id(1), "a"), "a"},
		{write(t, id(2), "a"), "name conflicts"},
		{write(t, id(1), "a"), "a"}, // the first one again
		{write(t, id(1), "b"), "was used for another request"},
		{holdfast.Write{Method: api.Control_GetService_FullMethodName}, "cannot be sent with other writes"},
		{holdfast.Write{Method: api.Control_RemoveNode_FullMethodName}, "cannot be sent with other writes"},
		{holdfast.Write{Method: api.Control_CreateNetwork_FullMethodName, Request: []byte{0xff}}, "cannot be decoded"},
		{holdfast.Write{Method: holdfast.Objects_Txn_FullMethodName}, "internal error"},
		{write(t, "", "c"), "c"},
	}
	r := &holdfast.SendRequest{}
	for _, w := range writes {
		r.Writes = append(r.Writes, w.write)
	}
	resp, err := server.Send(by(t.Context(), ca.Admin), r)
	if err != nil {
		t.Fatal(err)
	}
	for i, w := range writes {
		result := resp.Results[i]
		var made api.CreateNetworkResponse
		if err := made.Unmarshal(result.Reply); err != nil {
			t.Error(err)
		}
		if got := made.Network.GetSpec(); result.Error != "" && !strings.Contains(result.Error, w.want) ||
			result.Error == "" && (made.Network == nil || got.Annotations.Name != w.want) || (result.Error == "") != (result.Reason == "") {
			t.Errorf("%d: got %v, want %q", i, result, w.want)
		}
	}
	want := []string{
		`jane CreateNetwork "why a" 1 true`, `jane CreateNetwork "why a" 0 false`, `jane CreateNetwork "why a" 1 true`,
		`jane CreateNetwork "why b" 0 false`, `jane GetService "" 0 false`, `jane RemoveNode "" 0 false`,
		`jane CreateNetwork "" 0 false`, `jane Txn "" 0 false`, `jane CreateNetwork "why c" 2 true`,
	}
	if got := strings.Join(*audit, "\n"); got != strings.Join(want, "\n") {
		t.Errorf("the audit log has\n%s\nwant\n%s", got, strings.Join(want, "\n"))
	}
}

// Who may not make a write alone may not make it with others.
func TestSendChecksTheCaller(t *testing.T) {
	server, _ := newServer(t)
	resp, err := server.Send(by(t.Context(), ca.Viewer), &holdfast.SendRequest{Writes: []holdfast.Write{write(t, "", "a")}})
	if err != nil {
		t.Fatal(err)
	}
	got := errkind.FromInfo(resp.Results[0].Reason, resp.Results[0].Error, resp.Results[0].Details)
	if !errkind.Is(got, errkind.NotAllowed) {
		t.Errorf("got %v", got)
	}
}

// A request that takes much more memory than its length must be sent alone, where memory is counted for each client.
func TestSendOfALargeRequest(t *testing.T) {
	server, _ := newServer(t)
	request := &api.CreateServiceRequest{Spec: &api.ServiceSpec{Endpoint: &api.EndpointSpec{}}}
	for range 10_000 {
		request.Spec.Endpoint.Ports = append(request.Spec.Endpoint.Ports, &api.PortConfig{})
	}
	data, err := request.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	w := holdfast.Write{Method: api.Control_CreateService_FullMethodName, Request: data}
	resp, err := server.Send(by(t.Context(), ca.Admin), &holdfast.SendRequest{Writes: []holdfast.Write{w, write(t, "", "a")}})
	if err != nil || !resp.Results[0].Alone || resp.Results[1].Alone || resp.Results[1].Error != "" {
		t.Errorf("%d bytes: %v, %v", len(data), resp, err)
	}
}

func TestSendTooMany(t *testing.T) {
	server, _ := newServer(t)
	_, err := server.Send(by(t.Context(), ca.Admin), &holdfast.SendRequest{Writes: make([]holdfast.Write, 513)})
	if !errkind.Is(err, errkind.Limit) {
		t.Errorf("got %v", err)
	}
}

var _ grpc.ServiceRegistrar = (*writeapi.Server)(nil)
