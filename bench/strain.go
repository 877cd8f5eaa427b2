package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

const (
	largeObjects, largeBytes = 300, 100_000
	pastReaders              = 24
	stalledWatchers          = 100
	listers, listsPerSecond  = 4, 8
	expiring                 = 10_000
	expiryTTL                = 4 * time.Second
)

// strainable is a system whose members can be disturbed one by one.
type strainable interface {
	// relaunch starts a member again that was killed.
	relaunch(i int) error
	state(i int) string
	// strainer connects to all members with the system's own Go client, which repeats calls after a failure.
	strainer(ctx context.Context) (strainer, error)
}

// strainer makes the calls of the disturbances.
type strainer interface {
	// status returns which member leads, and since which term.
	status(ctx context.Context) (leader int, term uint64, err error)
	// write creates an object with a value of some size, and returns its revision.
	write(ctx context.Context, name string, bytes int) (revision uint64, err error)
	remove(ctx context.Context, name string) error
	// has returns an error unless a member has an object in its own state.
	has(ctx context.Context, member int, name string) error
	getAt(ctx context.Context, name string, revision uint64) error
	// stall opens a watch with previous objects on a connection of its own, and never reads from it.
	stall(ctx context.Context, member int, after uint64) error
	// expire creates objects with a time to live in one transaction.
	expire(ctx context.Context, names []string, ttl time.Duration) error
	count(ctx context.Context, prefix string) (int, error)
	// snapshot makes the system write out its whole state until ctx ends.
	snapshot(ctx context.Context) error
	close() error
}

// strain measures one client's small writes beside one disturbance after another.
type strain struct {
	*bench
	strainable
	strainer
	then  uint64       // a revision at which the large objects existed
	lists atomic.Int64 // that were served during this disturbance
}

func (b *bench) strain(ctx context.Context) (err error) {
	system, ok := b.system.(strainable)
	if !ok {
		return fmt.Errorf("%s cannot be disturbed", b.name())
	}
	s := &strain{bench: b, strainable: system}
	if s.strainer, err = system.strainer(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	if err := b.fill(ctx); err != nil {
		return err
	}
	for _, d := range []struct {
		name    string
		prepare func(context.Context) (disturbance, error)
	}{
		{"nothing", func(context.Context) (disturbance, error) { return func(context.Context) error { return nil }, nil }},
		{"large lists", s.largeLists},
		{"catch-up", s.catchUp},
		{"past readers", s.pastReads},
		{"mass expiry", s.massExpiry},
		{"snapshot", func(context.Context) (disturbance, error) { return s.snapshot, nil }},
		{"stalled watchers", s.stalls}, // late, since etcd keeps the memory that they take
		{"killed leader", s.killLeader},
	} {
		disturb, err := d.prepare(ctx)
		if err == nil {
			err = s.beside(ctx, d.name, disturb)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", d.name, err)
		}
	}
	return nil
}

// disturbance either repeats its work until ctx ends, or ignores ctx and returns when its work is done.
type disturbance func(ctx context.Context) error

// beside writes for the time of a work, and until the disturbance has returned.
func (s *strain) beside(ctx context.Context, name string, disturb disturbance) error {
	_, term, err := s.status(ctx)
	if err != nil {
		return err
	}
	before := s.peakMemory(true)
	period, cancel := context.WithTimeout(ctx, s.time)
	defer cancel()
	disturbed := make(chan error, 1)
	go func() {
		err := disturb(period)
		<-period.Done()
		disturbed <- err
	}()
	var times []time.Duration
	began := time.Now()
	for len(disturbed) == 0 {
		at := time.Now()
		if err := s.insist(ctx, s.fresh(), len(value)); err != nil {
			return err
		}
		times = append(times, time.Since(at))
	}
	rate, peak := float64(len(times))/time.Since(began).Seconds(), s.peakMemory(false)
	lists := float64(s.lists.Swap(0)) / time.Since(began).Seconds()
	_, later, err := s.status(ctx)
	slices.Sort(times)
	s.add(measured{
		Work: name, Clients: 1, Rate: rate, P50: ms(times[len(times)/2]), P99: ms(times[len(times)*99/100]), Max: ms(times[len(times)-1]),
		Memory: peak, Strain: &strained{MemoryBefore: before, Elections: later - term, Lists: lists},
	})
	return errors.Join(err, <-disturbed)
}

// insist repeats a write until it succeeds. etcd's client does not repeat one that it has sent to a killed member.
func (s *strain) insist(ctx context.Context, name string, bytes int) error {
	return wait(ctx, "a write", &output{}, func(ctx context.Context) error {
		_, err := s.write(ctx, name, bytes)
		return err
	})
}

// peakMemory returns the highest peak of a running member's resident memory, in MiB. With reset, a new peak begins now.
func (s *strain) peakMemory(reset bool) (peak float64) {
	for _, p := range s.processes() {
		dir := fmt.Sprint("/proc/", p.Process.Pid)
		if reset {
			os.WriteFile(dir+"/clear_refs", []byte("5"), 0) //nolint:errcheck,gosec // the member may have been killed
		}
		status, _ := os.ReadFile(dir + "/status") //nolint:gosec // as above
		if found := regexp.MustCompile(`VmHWM:\s+(\d+)`).FindSubmatch(status); found != nil {
			kiB, _ := strconv.ParseFloat(string(found[1]), 64)
			peak = max(peak, kiB/1024)
		}
	}
	return peak
}

// repeatedly returns a disturbance in which several clients repeat a call.
func repeatedly(clients int, call func(ctx context.Context, client int) error) disturbance {
	return func(ctx context.Context) error {
		var group errgroup.Group
		for i := range clients {
			group.Go(func() (err error) {
				for err == nil && ctx.Err() == nil {
					err = call(context.WithoutCancel(ctx), i)
				}
				return err
			})
		}
		return group.Wait()
	}
}

// largeLists asks both systems for the same rate. Otherwise the one that lists faster would be disturbed more.
func (s *strain) largeLists(context.Context) (disturbance, error) {
	turns := time.Tick(time.Second / listsPerSecond)
	return repeatedly(listers, func(ctx context.Context, i int) error {
		<-turns
		defer s.lists.Add(1)
		return s.clients[i].listBytes(ctx, "list-", listed)
	}), nil
}

// catchUp lets a member miss the large objects, and drops the leader's files from the kernel's cache.
func (s *strain) catchUp(ctx context.Context) (disturbance, error) {
	leader, _, err := s.status(ctx)
	lagging := (leader + 1) % members
	if err = errors.Join(err, kill(s.processes()[lagging:lagging+1])); err != nil {
		return nil, err
	}
	for i := range largeObjects {
		if err := s.insist(ctx, fmt.Sprint("large-", i), largeBytes); err != nil {
			return nil, err
		}
	}
	if s.then, err = s.write(ctx, "small", 2); err != nil {
		return nil, err
	}
	return func(context.Context) error {
		return errors.Join(s.relaunch(lagging), wait(ctx, "the member", &output{}, func(ctx context.Context) error {
			return s.has(ctx, lagging, "small")
		}))
	}, dropCache(s.state(leader))
}

func dropCache(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		f, err := os.Open(path) //nolint:gosec // a member's file
		if err != nil {
			return nil //nolint:nilerr // the member has just removed it
		}
		return errors.Join(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close()) //nolint:gosec // a file descriptor
	})
}

// pastReads removes the large objects, and reads the small one as it was before that.
func (s *strain) pastReads(ctx context.Context) (disturbance, error) {
	for i := range largeObjects {
		if err := s.remove(ctx, fmt.Sprint("large-", i)); err != nil {
			return nil, err
		}
	}
	return repeatedly(pastReaders, func(ctx context.Context, _ int) error { return s.getAt(ctx, "small", s.then) }), nil
}

// stalls watches the removals of the large objects.
func (s *strain) stalls(ctx context.Context) (disturbance, error) {
	leader, _, err := s.status(ctx)
	return func(period context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		for range stalledWatchers {
			if err := s.stall(ctx, leader, s.then); err != nil {
				return err
			}
		}
		<-period.Done()
		return nil
	}, err
}

func (s *strain) massExpiry(ctx context.Context) (disturbance, error) {
	began := time.Now()
	var creating sync.WaitGroup
	errs := make([]error, expiring/perTxn)
	for i := range errs {
		names := make([]string, perTxn)
		for n := range names {
			names[n] = fmt.Sprintf("expiring-%d-%d", i, n)
		}
		creating.Go(func() { errs[i] = s.expire(ctx, names, expiryTTL) })
	}
	creating.Wait()
	time.Sleep(time.Until(began.Add(expiryTTL)))
	return func(context.Context) error {
		return wait(ctx, "the expiry", &output{}, func(ctx context.Context) error {
			time.Sleep(200 * time.Millisecond) // so that counting is no disturbance of its own
			n, err := s.count(ctx, "expiring-")
			if err == nil && n > 0 {
				err = fmt.Errorf("%d objects are left", n)
			}
			return err
		})
	}, errors.Join(errs...)
}

func (s *strain) killLeader(ctx context.Context) (disturbance, error) {
	leader, _, err := s.status(ctx)
	return func(context.Context) error { return kill(s.processes()[leader : leader+1]) }, errors.Join(err, s.settle(ctx))
}

// strained has the figures that only the work strain measures.
type strained struct {
	MemoryBefore float64 `json:"memoryBeforeMiB"`
	Elections    uint64  `json:"elections"`
	Lists        float64 `json:"listsPerSecond"`
}

// compareStrain writes a table of the disturbances.
func (r results) compareStrain(b *strings.Builder, other string) {
	fmt.Fprintf(b, "| disturbance | 99th percentile, ms: %s, Holdfast | ratio (range) | longest gap, ms: %[1]s, Holdfast | ratio "+
		"| MiB before and at the peak: %[1]s | MiB: Holdfast | most elections: %[1]s, Holdfast |\n", other)
	b.WriteString("|---|---:|---:|---:|---:|---:|---:|---:|\n")
	for _, k := range r.keys() {
		both := func(value func(measured) float64) (spread, spread) {
			return spreadOf(r.of(other, k, value)), spreadOf(r.of("holdfast", k, value))
		}
		a99, h99 := both(func(m measured) float64 { return m.P99 })
		aGap, hGap := both(func(m measured) float64 { return m.Max })
		aBefore, hBefore := both(func(m measured) float64 { return m.Strain.MemoryBefore })
		aPeak, hPeak := both(func(m measured) float64 { return m.Memory })
		aElections, hElections := both(func(m measured) float64 { return float64(m.Strain.Elections) })
		name := k.work
		if aLists, hLists := both(func(m measured) float64 { return m.Strain.Lists }); aLists.median > 0 {
			name += " (per second: " + pair(1, aLists, hLists) + ")"
		}

		fmt.Fprintf(b, "| %s | %.1f, %.1f | %s | %.0f, %.0f | **%.2f** | %.0f, %.0f | %.0f, %.0f | %.0f, %.0f |\n",
			name, a99.median, h99.median, r.ratios(other, "holdfast", k, func(m measured) float64 { return m.P99 }),
			aGap.median, hGap.median, hGap.median/aGap.median,
			aBefore.median, aPeak.median, hBefore.median, hPeak.median, aElections.high, hElections.high)
	}
}
