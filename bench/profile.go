package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	hf "holdfast/api/holdfast"
)

// profile starts CPU profiles of all managers for the time of a turn, if the options ask for them. The function that it returns waits until
// they are written.
func (b *bench) profile(ctx context.Context, work string, clients int) (wait func() error) {
	var group errgroup.Group
	h, isHoldfast := b.system.(*holdfast)
	if b.profiles == "" || b.warmsUp || !isHoldfast {
		return group.Wait
	}
	for i := range members {
		name := fmt.Sprintf("%s-%s-%d-m%d-%d.pprof", h.name(), strings.ReplaceAll(work, " ", "-"), clients, i, len(*b.results))
		group.Go(func() error { return h.profile(ctx, i, b.time, filepath.Join(b.profiles, name)) })
	}
	return group.Wait
}

// profile writes a CPU profile of one manager to a file.
func (h *holdfast) profile(ctx context.Context, member int, length time.Duration, file string) (err error) {
	conn, err := dial("unix://"+h.socket(member), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	report, err := hf.NewSupportClient(conn).GetReport(ctx, &hf.GetReportRequest{CPUMilliseconds: length.Milliseconds()})
	if err != nil {
		return err
	}
	at := slices.IndexFunc(report.Files, func(f *hf.ReportFile) bool { return f.Name == "cpu.pprof" && f.Error == "" })
	if at < 0 {
		return fmt.Errorf("the report of manager %d has no CPU profile", member)
	}
	return os.WriteFile(file, report.Files[at].Data, 0o600)
}
