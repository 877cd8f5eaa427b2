package workers_test

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/testsupport/figures"
	"holdfast/test/testcluster"
)

// BenchmarkSmallMachine reports the memory of a manager with 100 services and 1,000 tasks, after 250,000 revisions. It also reports the
// encoded size of the history that is kept.
func BenchmarkSmallMachine(b *testing.B) {
	table := figures.Table{
		{"tasks", "size of a task", "peak memory", "memory after 15 idle seconds", "size of the history before compression"},
	}
	b.Run("small tasks", func(b *testing.B) { table.Add(smallMachine(b, "small", func(*fleet) []string { return nil })...) })
	b.Run("usual tasks", func(b *testing.B) { table.Add(smallMachine(b, "usual", (*fleet).usualTasks)...) })
	figures.Report(b, "small-cluster", table)
}

func smallMachine(b *testing.B, name string, flagsOf func(*fleet) []string) (row []string) {
	b.Helper()
	const services, replicas, revisions = 100, 10, 250_000
	f, metrics := &fleet{Cluster: testcluster.Empty(b), t: b}, testcluster.ReservePort(b)
	m := f.Add()
	m.Args = []string{"--listen-metrics", metrics}
	m.Start()
	f.join(20)
	flags := flagsOf(f)
	for i := range services {
		f.createApp(i, replicas, flags)
	}
	f.wait("containers", services*replicas, running)
	all, err := client.Collect(m.Client().Services(b.Context(), nil))
	if err != nil {
		b.Fatal(err)
	}
	var writers errgroup.Group
	for _, s := range all {
		if s.Spec.Annotations.Labels == nil {
			s.Spec.Annotations.Labels = map[string]string{}
		}
		writers.Go(func() error {
			for i := range revisions / services {
				s.Spec.Annotations.Labels["change"] = fmt.Sprint(i)
				request := &api.UpdateServiceRequest{ServiceID: s.ID, ServiceVersion: &s.Meta.Version, Spec: &s.Spec}
				r, err := m.Client().Control().UpdateService(b.Context(), request)
				if err != nil {
					return err
				}
				s = r.Service
			}
			return nil
		})
	}
	if err := writers.Wait(); err != nil {
		b.Fatal(err)
	}
	time.Sleep(15 * time.Second)
	idle, peak := m.Process.ResidentMiB(), peakMiB(m.Process.PID())
	return []string{
		name, figures.Grouped(f.taskBytes()) + " B",
		fmt.Sprint(peak, " MiB"), fmt.Sprintf("%.0f MiB", idle), fmt.Sprintf("%.0f MiB", historyMiB(b, metrics)),
	}
}

func historyMiB(b *testing.B, addr string) (sum float64) {
	b.Helper()
	text := fetch(b, http.DefaultClient, "http://"+addr+"/metrics")
	for _, found := range regexp.MustCompile(`(?m)^holdfast_(?:history|versions)_bytes (.*)$`).FindAllSubmatch(text, -1) {
		n, err := strconv.ParseFloat(string(found[1]), 64)
		if err != nil {
			b.Fatal(err)
		}
		sum += n / (1 << 20)
	}
	return sum
}

func fetch(tb testing.TB, c *http.Client, url string) []byte {
	tb.Helper()
	request, err := http.NewRequestWithContext(tb.Context(), http.MethodGet, url, http.NoBody)
	if err != nil {
		tb.Fatal(err)
	}
	r, err := c.Do(request)
	if err != nil {
		tb.Fatal(err)
	}
	defer r.Body.Close() //nolint:errcheck // it is only read
	body, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		tb.Fatalf("%s: %s, %v", url, r.Status, err)
	}
	return body
}
