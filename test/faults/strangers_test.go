package faults

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/wire/codec"
	"holdfast/test/testcluster"
)

// Strangers can make a manager allocate only 256 KiB for each of their connections, and open only so many.
func TestStrangersTakeLittleMemory(t *testing.T) {
	const most, each = 400, 256 << 10
	t.Setenv("GOGC", "20") // else the heap may grow to twice of what is in use
	c := testcluster.Empty(t)
	m := c.Add()
	m.Args = []string{"--max-anonymous", fmt.Sprint(most), "--max-anonymous-per-address", fmt.Sprint(most), "--max-anonymous-calls", "1000000"}
	m.Start()
	before := memory(t, m, "VmRSS:")
	held := 0
	for range most + 50 {
		if holdOpen(t, m.Remote, ca.FirstContact()) {
			held++
		}
	}
	after := memory(t, m, "VmHWM:")
	t.Logf("%d connections, %d KiB for each", held, (after-before)/held>>10)
	if held != most || (after-before)/held > each {
		t.Errorf("%d connections, %d bytes for each", held, (after-before)/held)
	}
	if r := c.Ctl("node", "ls"); r.Code != 0 {
		t.Errorf("an operator: %+v", r)
	}
}

// holdOpen connects, and sends as much as the server takes, in two requests that do not end. It reports whether the server
// has accepted the connection.
func holdOpen(t *testing.T, addr string, creds credentials.TransportCredentials) bool {
	t.Helper()
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(creds), grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New())))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() }) //nolint:errcheck // the server may have closed it
	if _, err := api.NewCAClient(conn).GetRootCACertificate(t.Context(), &api.GetRootCACertificateRequest{}); err != nil {
		return false
	}
	for range 2 {
		ctx, cancel := context.WithCancel(t.Context())
		t.Cleanup(cancel)
		s, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true}, api.NodeCA_IssueNodeCertificate_FullMethodName)
		for range 4 { // the window is full after the last one
			if err == nil {
				err = s.SendMsg(codec.Raw(make([]byte, 16<<10-5)))
			}
		}
		if err != nil && !errors.Is(err, io.EOF) { // the server has refused the second message
			t.Fatal(err)
		}
	}
	return true
}

// memory returns a value of a manager's memory, in bytes.
func memory(t *testing.T, m *testcluster.Member, key string) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", m.Process.PID()))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), key)
	var kib int
	if n, err := fmt.Sscan(rest, &kib); n != 1 {
		t.Fatalf("no %s: %v", key, err)
	}
	return kib << 10
}
