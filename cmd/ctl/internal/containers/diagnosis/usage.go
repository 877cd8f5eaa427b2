package diagnosis

import (
	"bufio"
	"cmp"
	"context"

	"github.com/moby/moby/api/types/container"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire/containers"
)

// maxSample bounds one line of an engine's statistics.
const maxSample = 1 << 20

// Usage is what a container uses at one moment.
type Usage struct {
	CPUs        float64 // 1 is one busy processor
	Memory      uint64
	MemoryLimit uint64 // the node's memory, if the container has no limit
}

// UsageOf computes the usage as docker stats does.
func UsageOf(s *container.StatsResponse) Usage {
	// The kernel can reclaim this part of the page cache. Its name differs between cgroup v1 and v2.
	m := s.MemoryStats
	cache := min(cmp.Or(m.Stats["total_inactive_file"], m.Stats["inactive_file"]), m.Usage)
	u := Usage{Memory: m.Usage - cache, MemoryLimit: m.Limit}

	own := float64(s.CPUStats.CPUUsage.TotalUsage) - float64(s.PreCPUStats.CPUUsage.TotalUsage)
	system := float64(s.CPUStats.SystemUsage) - float64(s.PreCPUStats.SystemUsage)
	if own > 0 && system > 0 {
		processors := cmp.Or(int(s.CPUStats.OnlineCPUs), len(s.CPUStats.CPUUsage.PercpuUsage))
		u.CPUs = own / system * float64(processors)
	}
	return u
}

// WatchUsage reports the usage of a task about once a second, until ctx ends. It always returns an error.
func WatchUsage(ctx context.Context, c holdfast.ContainersClient, taskID string, notice func(string), report func(Usage)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	operation := &holdfast.ContainerBegin_Stats{Stats: &holdfast.ContainerStats{Stream: true}}
	stream, err := containers.Open(ctx, c, &holdfast.ContainerBegin{TaskID: taskID, Operation: operation}, notice)
	if err != nil {
		return err
	}
	out := stream.Output()
	defer out.Close()

	lines := bufio.NewScanner(out)
	lines.Buffer(nil, maxSample)
	for lines.Scan() {
		var sample container.StatsResponse
		if err := decode(lines.Bytes(), &sample); err != nil {
			return cmp.Or(lines.Err(), err)
		}

		// The first sample has no predecessor, so it would show a busy container as idle.
		if sample.PreCPUStats.SystemUsage > 0 {
			report(UsageOf(&sample))
		}
	}
	return cmp.Or[error](lines.Err(), errkind.New(errkind.Refused, "the container has stopped"))
}
