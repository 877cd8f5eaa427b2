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
	"holdfast/internal/terminal/cli"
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
			return cmp.Or(cli.PrintList(n.env.Printer(), statsView(), answers), err)
		}),
	}
}

func statsView() cli.View[*answer[container.StatsResponse]] {
	column := func(title string, value func(*container.StatsResponse) string) cli.Column[*answer[container.StatsResponse]] {
		return cli.Column[*answer[container.StatsResponse]]{
			Title: title, Value: func(a *answer[container.StatsResponse]) string { return value(&a.Result) },
		}
	}
	return viewOf(
		column("CPU %", cpuUsage), column("MEM USAGE / LIMIT", memoryUsage), column("NET I/O", networkIO), column("BLOCK I/O", blockIO),
		column("PIDS", func(s *container.StatsResponse) string { return fmt.Sprint(s.PidsStats.Current) }),
	)
}

// cpuUsage counts one busy processor as 100%.
func cpuUsage(s *container.StatsResponse) string {
	return fmt.Sprintf("%.2f%%", 100*diagnosis.UsageOf(s).CPUs)
}

func memoryUsage(s *container.StatsResponse) string {
	u := diagnosis.UsageOf(s)
	return units.BytesSize(float64(u.Memory)) + " / " + units.BytesSize(float64(u.MemoryLimit))
}

func networkIO(s *container.StatsResponse) string {
	var received, sent uint64
	for _, n := range s.Networks {
		received, sent = received+n.RxBytes, sent+n.TxBytes
	}
	return inAndOut(received, sent)
}

func blockIO(s *container.StatsResponse) string {
	bytes := map[string]uint64{}
	for _, entry := range s.BlkioStats.IoServiceBytesRecursive {
		bytes[strings.ToLower(entry.Op)] += entry.Value
	}
	return inAndOut(bytes["read"], bytes["write"])
}

func inAndOut(in, out uint64) string {
	const digits = 3
	return units.HumanSizeWithPrecision(float64(in), digits) + " / " + units.HumanSizeWithPrecision(float64(out), digits)
}
