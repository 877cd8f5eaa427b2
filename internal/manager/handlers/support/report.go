package support

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"runtime/pprof"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/host/version"
	"holdfast/internal/wire/diagnosis"
)

// GetReport implements holdfast.SupportServer. A report has no objects, no flags, no environment and no contents of memory, so only its
// log could have a secret. A part that fails does not cost the others.
func (s *Server) GetReport(ctx context.Context, r *holdfast.GetReportRequest) (*holdfast.GetReportResponse, error) {
	if r.CPUMilliseconds < 0 || r.CPUMilliseconds > diagnosis.MaxProfile.Milliseconds() {
		return nil, errkind.Field("cpu_milliseconds", "must be from 0 to %d", diagnosis.MaxProfile.Milliseconds())
	}
	cpu, reply := time.Duration(r.CPUMilliseconds)*time.Millisecond, &holdfast.GetReportResponse{}
	if s.isOther(r.RaftID) {
		return reply, s.relay(ctx, r.RaftID, reportPatience+cpu, holdfast.Support_GetReport_FullMethodName, r, reply)
	}
	add := func(name string, write func(io.Writer) error) {
		var b bytes.Buffer
		f := &holdfast.ReportFile{Name: name}
		if err := write(&b); err != nil {
			f.Error = err.Error()
		}
		f.Data = b.Bytes()
		reply.Files = append(reply.Files, f)
	}
	add("version.json", func(w io.Writer) error { return json.NewEncoder(w).Encode(version.Read()) })
	add("metrics.txt", s.cfg.Metrics.WriteMetrics)
	add("health.txt", func(w io.Writer) error { return s.cfg.Metrics.WriteChecks(ctx, w) })
	// The debug level 2 would show the arguments of functions, which may be parts of keys.
	add("goroutines.txt", func(w io.Writer) error { return pprof.Lookup("goroutine").WriteTo(w, 1) })
	add("heap.pprof", pprof.WriteHeapProfile)
	if cpu > 0 {
		add("cpu.pprof", func(w io.Writer) error { return profileCPU(ctx, w, cpu) })
	}
	reply.Files = append(reply.Files, &holdfast.ReportFile{Name: "log.txt", Data: diagnosis.Redact(s.cfg.Log.recent.text())})
	return reply, nil
}

// profileCPU fails while another profile is being made.
func profileCPU(ctx context.Context, w io.Writer, d time.Duration) error {
	if err := pprof.StartCPUProfile(w); err != nil {
		return err
	}
	defer pprof.StopCPUProfile()
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
