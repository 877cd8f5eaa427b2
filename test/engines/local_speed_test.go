package engines

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"holdfast/internal/testsupport/figures"
)

// BenchmarkExecCopies compares the commands that copy files with two tar processes on the node.
func BenchmarkExecCopies(b *testing.B) {
	s := newDataSite(b, 3, func(string) {})
	s.expect("ctl --timeout 2m service update --stop-signal KILL --user 0 db", 0, "")
	resident := func() (sum float64) {
		for _, p := range s.processes {
			sum += p.ResidentMiB()
		}
		return sum
	}
	before := resident()

	table := figures.Table{{"rate, as a multiple of tar's", "`cp` out", "`cp` in", "`volume save`", "`volume load`", "`service move`"}}
	s.expect("head -c 2000000000 /dev/urandom >"+s.dirOf(s.awaitDB(), "data")+"/large", 0, "")
	table.Add(append([]string{"one file of 2 GB"}, s.compareWithTar()...)...)

	dir := s.dirOf(s.awaitDB(), "data")
	s.expect("rm "+dir+"/large", 0, "")
	for i := range 100_000 {
		path := filepath.Join(dir, fmt.Sprint(i/1000), fmt.Sprint(i))
		if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o750), os.WriteFile(path, make([]byte, 1000), 0o600)); err != nil {
			b.Fatal(err)
		}
	}
	table.Add(append([]string{"100,000 files of 1 kB"}, s.compareWithTar()...)...)

	figures.Report(b, "copies", table)
	b.ReportMetric(resident()-before, "MiB-grown")
	b.ReportMetric(0, "ns/op")
}

// compareWithTar returns the medians of three rounds, in each of which all commands take turns.
func (s *dataSite) compareWithTar() (cells []string) {
	took := func(command, cleanup string, leftovers ...string) float64 {
		s.expect("mkdir -p out; sync", 0, "")
		start := time.Now()
		s.expect(command, 0, "")
		seconds := time.Since(start).Seconds()
		s.t.Logf("%6.2f s  %s", seconds, command)

		s.eventually(cleanup, 0, "")
		// A disk that discards each freed block can take longer for this than a shell command may run.
		for _, dir := range leftovers {
			if err := os.RemoveAll(dir); err != nil {
				s.t.Fatal(err)
			}
		}
		return seconds
	}
	out := filepath.Join(s.dir, "out")

	ratios := make([][]float64, 5)
	for range 3 {
		from := s.awaitDB()
		dir, source, target := s.dirOf(from, "data"), s.engines[from].node(), s.engines[1-from].node()
		tar := took("tar -C "+dir+" -c . | tar -C out -x", "true", out)
		for i, seconds := range []float64{
			took("ctl service cp db:/data/. out", "true"),
			took("ctl service cp out db:/data/in", "true", out, dir+"/in"),
			took("ctl volume save --stop data >data.tar", "true"),
			took("ctl volume load --node "+target+" copy <data.tar", "rm -f data.tar; ctl volume rm --node "+target+" copy"),
			took("ctl service move --detach db --to "+target, "ctl volume rm --node "+source+" data"),
		} {
			ratios[i] = append(ratios[i], tar/seconds)
		}
	}

	for _, r := range ratios {
		slices.Sort(r)
		cells = append(cells, fmt.Sprintf("%.2f", r[1]))
	}
	return cells
}
