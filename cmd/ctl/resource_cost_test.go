package main

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/root"
	"holdfast/internal/cli"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/managertest"
)

// farConn is a connection that delays what is sent by a round trip, and counts the bytes that are received.
type farConn struct {
	net.Conn
	received *atomic.Int64
}

func (c farConn) Write(data []byte) (int, error) {
	time.Sleep(80 * time.Millisecond)
	return c.Conn.Write(data)
}

func (c farConn) Read(data []byte) (int, error) {
	n, err := c.Conn.Read(data)
	c.received.Add(int64(n))
	return n, err
}

// farResult is the outcome of a command, and what it has cost.
type farResult struct {
	out      string
	err      error
	took     time.Duration
	received int64
}

// runFar runs "ctl resource" with a distant manager.
func runFar(t *testing.T, m *managertest.Manager, input, line string) farResult {
	t.Helper()
	var received atomic.Int64
	dial := func(ctx context.Context, endpoint string) (net.Conn, error) {
		conn, err := m.Dial(ctx, endpoint)
		return farConn{conn, &received}, err
	}

	var out strings.Builder
	streams := cli.Streams{In: strings.NewReader(input), Out: &out, Err: &out}
	cmd := root.New(&command.Env{Streams: streams, Clock: time.Now, Dial: dial, Environ: []string{"CTL_SOCKET=unix:///nonexistent/m"}})
	cmd.SetArgs(strings.Fields("resource " + line))

	began := time.Now()
	err := cmd.ExecuteContext(t.Context())
	result := farResult{out.String(), err, time.Since(began), received.Load()}
	time.Sleep(time.Second) // the connection may still be in a delay
	return result
}

// manifests returns the documents that a format gives for the numbers from 0 to count-1.
func manifests(count int, format string) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, "---\n"+format+"\n", i)
	}
	return text.String()
}

func mustApply(t *testing.T, m *managertest.Manager, text string) {
	t.Helper()
	if r := runFar(t, m, text, "apply --timeout 1h -f -"); r.err != nil {
		t.Fatal(r.err)
	}
}

func TestResourceApplyReadsInBatches(t *testing.T) {
	for _, c := range []struct{ name, text, wantErr string }{
		{"many resources", manifests(500, "{kind: flag, name: f%d, value: 1}"), ""},
		{"many kinds", manifests(250, "{kind: k%d, name: f, value: 1}"), ""},
		{"far too many resources", manifests(20_000, "{kind: flag, name: f%d, value: 1}"), "too large for one transaction"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := runFar(t, managertest.New(t), c.text, "apply -f -")
				if (r.err == nil) != (c.wantErr == "") || !strings.Contains(fmt.Sprint(r.err), c.wantErr) || r.took > 5*time.Second {
					t.Errorf("got %v after %v, want %q", r.err, r.took, c.wantErr)
				}
			})
		})
	}
}

// The stored values do not fit into the reply to one batch.
func TestResourceApplyReplacesLargeValues(t *testing.T) {
	prereq.Long(t) // it stores 36 MB
	synctest.Test(t, func(t *testing.T) {
		const count = 40
		m := managertest.New(t)
		for i := range count {
			mustApply(t, m, fmt.Sprintf(`{"kind": "blob", "name": "b%d", "value": "%0900000d"}`, i, 0))
		}
		mustApply(t, m, manifests(count, "{kind: blob, name: b%d, value: 1}"))
	})
}

func TestResourceCommandsDownloadNoOtherValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 200_000
		m := managertest.New(t)
		large := strings.Repeat("x", size)
		mustApply(t, m, manifests(2, "{kind: tenant, name: t%d, value: 1}")+
			manifests(3, "{kind: database, name: d%d, owner: tenant/t0, value: 1}")+
			manifests(2, "{kind: backup, name: b%d, owner: tenant/t1, value: "+large+"}")+
			manifests(2, "{kind: backup, name: held%d, finalizers: [a], value: "+large+"}"))

		for _, c := range []struct{ line, want string }{
			{"ls --tree tenant/t0 -o name", "tenant/t0\ndatabase/d0\ndatabase/d1\ndatabase/d2\n"},
			{"rm -l .kind=backup", "Resource backup/held1 is being deleted."},
		} {
			if r := runFar(t, m, "", c.line); r.err != nil || !strings.Contains(r.out, c.want) || r.received > size/2 {
				t.Errorf("%s: received %d bytes, and got %v\n%s", c.line, r.received, r.err, r.out)
			}
		}
	})
}

// One selector holds neither many owners nor many long names.
func TestResourceTreeOfManyOwners(t *testing.T) {
	for _, prefix := range []string{"n", strings.Repeat("n", 250)} {
		synctest.Test(t, func(t *testing.T) {
			const count = 150
			m := managertest.New(t)
			mustApply(t, m, manifests(count, "{kind: tenant, name: "+prefix+"%d, value: 1}")+
				manifests(count, "{kind: database, name: "+prefix+"%[1]d, owner: tenant/"+prefix+"%[1]d, value: 1}")+
				manifests(count, "{kind: backup, name: b%[1]d, owner: database/"+prefix+"%[1]d, value: 1}"))

			for _, selection := range []string{"tenant", "-l .kind!=backup"} {
				r := runFar(t, m, "", "ls --tree -o name "+selection)
				if lines := strings.Count(r.out, "\n"); r.err != nil || lines != 3*count || r.took > 3*time.Second {
					t.Errorf("%s: got %d lines and %v after %v", selection, lines, r.err, r.took)
				}
			}
		})
	}
}
