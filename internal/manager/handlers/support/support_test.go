package support_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/support"
	"holdfast/internal/wire"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// stuck are the metrics of a manager whose raft node hangs.
type stuck struct{}

func (stuck) WriteMetrics(io.Writer) error { return errors.New("late") }

func (stuck) WriteChecks(context.Context, io.Writer) error { return nil }

func config(s *store.MemoryStore, out io.Writer) support.Config {
	return support.Config{RaftID: 1, Store: s, Metrics: stuck{}, Log: support.NewLog(slog.NewJSONHandler(out, nil))}
}

func file(t *testing.T, s *support.Server, name string) *holdfast.ReportFile {
	t.Helper()
	r, err := s.GetReport(t.Context(), &holdfast.GetReportRequest{})
	for _, f := range r.GetFiles() {
		if f.Name == name {
			return f
		}
	}
	t.Fatalf("the report lacks %s: %v", name, err)
	return nil
}

func setLevel(t *testing.T, s *support.Server, level string) {
	t.Helper()
	if r, err := s.LogLevel(t.Context(), &holdfast.LogLevelRequest{Level: level}); err != nil || r.Level != level {
		t.Fatalf("got %v, %v; want %s", r, err, level)
	}
}

func TestLevel(t *testing.T) {
	var out strings.Builder
	cfg := config(storetest.New(t), &out)
	s, log := support.New(cfg), slog.New(cfg.Log).With("a", 1).WithGroup("g")
	log.Debug("hidden")
	setLevel(t, s, "debug")
	log.Debug("shown")
	setLevel(t, s, "error")
	if _, err := s.LogLevel(t.Context(), &holdfast.LogLevelRequest{Level: "loud"}); !errkind.Is(err, errkind.Invalid) {
		t.Errorf("an unknown level: %v", err)
	}
	log.Warn("hidden")
	for _, text := range []string{out.String(), string(file(t, s, "log.txt").Data)} {
		if strings.Contains(text, "hidden") || !strings.Contains(text, "shown") || strings.Count(text, "changed the log level") != 2 {
			t.Error(text)
		}
	}
}

func TestLogIsBounded(t *testing.T) {
	cfg := config(storetest.New(t), io.Discard)
	for i := range 140 {
		slog.New(cfg.Log).Info("line", "n", i, "text", strings.Repeat("x", 20<<10))
	}
	text := string(file(t, support.New(cfg), "log.txt").Data)
	if len(text) != 2<<20 || strings.Count(text, " ...\n") != 128 || !strings.Contains(text, "n=139 ") {
		t.Errorf("%d bytes in %d lines", len(text), strings.Count(text, "\n"))
	}
}

func TestReport(t *testing.T) {
	cfg := config(storetest.New(t), io.Discard)
	secrets := []string{
		"SWMTKN-1-abc-canary", "SWMKEY-1-a+b/canary", "AGE-SECRET-KEY-1canary", "https://jane:canary@r.example/",
		"-----BEGIN EC PRIVATE KEY-----\nkek-version: 1\n\nab+/\ncanary==\n-----END EC PRIVATE KEY-----\n", "-----BEGIN PRIVATE KEY-----\ncanary",
	}
	for _, secret := range secrets {
		slog.New(cfg.Log).Info("failed", "err", secret, "rest", "stays")
	}
	s := support.New(cfg)
	if text := string(file(t, s, "log.txt").Data); strings.Contains(text, "canary") || strings.Count(text, "rest=stays\n") != len(secrets) {
		t.Error(text)
	}
	if f := file(t, s, "metrics.txt"); f.Error != "late" {
		t.Errorf("a part that failed: %v", f)
	}
	if _, err := s.GetReport(t.Context(), &holdfast.GetReportRequest{CPUMilliseconds: 1 << 62}); !errkind.Is(err, errkind.Invalid) {
		t.Errorf("an endless profile: %v", err)
	}
}

// failing is the connection to a manager that fails with err, or hangs if that is nil.
type failing struct {
	grpc.ClientConnInterface
	err error
}

func (f failing) Invoke(ctx context.Context, _ string, _, _ any, _ ...grpc.CallOption) error {
	if f.err != nil {
		return f.err
	}
	<-ctx.Done()
	return status.FromContextError(ctx.Err()).Err()
}

func TestRelayFails(t *testing.T) {
	for _, c := range []struct {
		err      error
		by, want string
	}{
		{errkind.Status(errkind.New(errkind.NoLeader, "is locked")).Err(), "", "member m2: cannot be reached: is locked"},
		{nil, "", "member m2: cannot be reached: no answer in time"},
		{
			status.Error(codes.Unavailable, `connection error: desc = "transport: Error while dialing: dial tcp a2: connection refused"`),
			"", "member m2: cannot be reached: connection refused",
		},
		{nil, "3", "the request reached the manager m1, because"},
	} {
		synctest.Test(t, func(t *testing.T) {
			loop := storetest.NewLoop(t, store.Options{})
			loop.ChangePeer(t, state.AddVoter, holdfast.Peer{RaftID: 1, Hostname: "m1"})
			loop.ChangePeer(t, state.AddVoter, holdfast.Peer{RaftID: 2, Hostname: "m2"})
			cfg := config(loop.Store, io.Discard)
			cfg.Connect = func(uint64) (grpc.ClientConnInterface, error) { return failing{err: c.err}, nil }
			ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs(wire.Forwarded, c.by))
			_, err := support.New(cfg).GetReport(ctx, &holdfast.GetReportRequest{RaftID: 2})
			if !errkind.Is(err, errkind.Refused) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}

// Exactly the writes after the change of the level are logged, however late Trace notices it.
func TestTrace(t *testing.T) {
	var out strings.Builder
	objects := storetest.New(t)
	cfg := config(objects, &out)
	cfg.WaitFor = func(context.Context, func() bool) error { return errors.New("stopped") }
	s := support.New(cfg)
	write := func(id string) {
		_, err := objects.Update(state.WithRequest(t.Context(), state.Request{ID: id}), func(tx *store.Tx) error {
			_, err := store.Nodes.Create(tx, &api.Node{})
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	write("0.before-the-change")
	setLevel(t, s, "debug")
	write("0.after-the-change")
	write("")
	if err := s.Trace(t.Context()); err != nil || strings.Count(out.String(), "applied a write") != 1 || !strings.Contains(out.String(), "0.after") {
		t.Errorf("%v\n%s", err, &out)
	}
}
