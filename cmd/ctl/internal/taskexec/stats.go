package taskexec

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/docker/go-units"
	"github.com/moby/moby/api/types/container"
	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
)

func (n noun) newStats() *cobra.Command {
	return &cobra.Command{
		Use:     "stats [flags] " + n.placeholder,
		Short:   "Show the resource usage of running tasks",
		Long:    "Show one sample of the resource usage of running tasks, as docker stats --no-stream does.",
		Example: fmt.Sprintf("  ctl %s stats %s", n.name, n.example),
		Args:    usage.ExactArgs(1),
		RunE: n.env.RunLong(func(ctx context.Context, c *client.Client, args []string) error {
			stats := &holdfast.ContainerBegin_Stats{Stats: &holdfast.ContainerStats{}}
			answers, err := ask[container.StatsResponse](ctx, n, c, args[0], holdfast.ContainerBegin{Operation: stats})
			if len(answers) == 0 {
				return err
			}
			return cmp.Or(cli.PrintList(n.env.Printer(), statsView(n.env.Printer().Width > 0), answers), err)
		}),
	}
}

// sizes returns the text for two sizes, such as what was received and what was sent.
type sizes func(a, b uint64) string

func statsView(onTerminal bool) cli.View[*answer[container.StatsResponse]] {
	// Scripts get the units of docker stats.
	var memory, traffic sizes = inBinaryUnits, inDecimalUnits
	if onTerminal {
		memory = func(a, b uint64) string { return display.Size(a) + " / " + display.Size(b) }
		traffic = memory
	}

	column := func(title string, value func(*container.StatsResponse) string) cli.Column[*answer[container.StatsResponse]] {
		return cli.Column[*answer[container.StatsResponse]]{
			Title: title, Value: func(a *answer[container.StatsResponse]) string { return value(&a.Result) }, Fit: cli.Fit{Whole: true},
		}
	}
	return viewOf(
		column("CPU %", cpuUsage),
		column("MEM USAGE / LIMIT", func(s *container.StatsResponse) string { return memory(memoryUsage(s)) }),
		column("NET I/O", func(s *container.StatsResponse) string { return traffic(networkIO(s)) }),
		column("BLOCK I/O", func(s *container.StatsResponse) string { return traffic(blockIO(s)) }),
		column("PIDS", func(s *container.StatsResponse) string { return fmt.Sprint(s.PidsStats.Current) }),
	)
}

// cpuUsage counts one busy processor as 100%.
func cpuUsage(s *container.StatsResponse) string {
	return fmt.Sprintf("%.2f%%", 100*diagnosis.UsageOf(s).CPUs)
}

func memoryUsage(s *container.StatsResponse) (used, limit uint64) {
	u := diagnosis.UsageOf(s)
	return u.Memory, u.MemoryLimit
}

func networkIO(s *container.StatsResponse) (received, sent uint64) {
	for _, n := range s.Networks {
		received, sent = received+n.RxBytes, sent+n.TxBytes
	}
	return received, sent
}

func blockIO(s *container.StatsResponse) (read, written uint64) {
	bytes := map[string]uint64{}
	for _, entry := range s.BlkioStats.IoServiceBytesRecursive {
		bytes[strings.ToLower(entry.Op)] += entry.Value
	}
	return bytes["read"], bytes["write"]
}

func inBinaryUnits(a, b uint64) string {
	return units.BytesSize(float64(a)) + " / " + units.BytesSize(float64(b))
}

func inDecimalUnits(a, b uint64) string {
	const digits = 3
	return units.HumanSizeWithPrecision(float64(a), digits) + " / " + units.HumanSizeWithPrecision(float64(b), digits)
}
