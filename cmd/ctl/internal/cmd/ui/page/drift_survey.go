package page

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
)

// These bound what a list of stacks costs the leader, which decodes a release for each comparison.
const (
	maxComparisons      = 20 // for one request
	parallelComparisons = 4
	comparisonTimeout   = 2 * time.Second // for all comparisons of one request
	// comparisonLifetime is how long a change can stay unnoticed if it leaves the fingerprint of its stack as it is.
	comparisonLifetime = time.Minute
)

// driftSurvey remembers which stacks have drifted. A list refreshes twice a second, and cannot compare all stacks each time.
type driftSurvey struct {
	mu    sync.Mutex
	known map[string]comparison // by the name of the stack
}

// comparison is the result of comparing a stack with its release.
type comparison struct {
	fingerprint fingerprint
	at          time.Time
	drifted     some[string] // the objects that differ, such as "service web"
	failed      bool
}

// fingerprint changes with the release of a stack, the number of its objects, and the specs of its services.
type fingerprint [sha256.Size]byte

func fingerprintOf(s *holdfast.Stack, services []*serviceRow) fingerprint {
	text := fmt.Append(nil, s.Release.GetRevision(), s.Networks, s.Secrets, s.Configs)
	for _, row := range services {
		text = fmt.Appendf(text, " %s:%d", row.service.ID, row.service.Meta.SpecVersion.Index)
	}
	return sha256.Sum256(text)
}

// compareFunc returns the objects of a stack that differ from its release.
type compareFunc func(context.Context, *holdfast.Stack) ([]*holdfast.ObjectDiff, error)

// markDrift sets the drift of stacks, and returns the number of those whose drift is not known yet. It leaves the rows as they are if the
// user may not compare stacks, or if there is no leader to do so.
func markDrift(ctx context.Context, q *request, rows []stackRow) (unknown int) {
	if q.Viewer || q.noLeader {
		return 0
	}
	return q.server.drifts.mark(ctx, q.At, rows, func(ctx context.Context, s *holdfast.Stack) ([]*holdfast.ObjectDiff, error) {
		r, err := q.client.Stacks().Compare(ctx, &holdfast.CompareStackRequest{Name: s.Name, From: s.Release.Number})
		return r.GetObjects(), err
	})
}

// mark is markDrift for a user who may compare. rows are all stacks of the cluster.
func (d *driftSurvey) mark(ctx context.Context, now time.Time, rows []stackRow, compare compareFunc) (unknown int) {
	// Requests take turns, so that several tabs do not repeat each other's comparisons.
	d.mu.Lock()
	defer d.mu.Unlock()
	var deployed []*stackRow
	kept := map[string]comparison{} // without the stacks that were removed
	for i, row := range rows {
		if row.Release != nil && row.Release.Status != uninstalled {
			deployed, kept[row.Name] = append(deployed, &rows[i]), d.known[row.Name]
		}
	}
	d.known = kept
	d.compareAll(ctx, now, d.due(now, deployed), compare)
	for _, row := range deployed {
		if c := d.known[row.Name]; c.failed || c.fingerprint != row.fingerprint {
			unknown++
		} else {
			row.Drifted = c.drifted
		}
	}
	return unknown
}

// due returns the stacks that this request compares: first those that have changed, and then those that have waited longest.
func (d *driftSurvey) due(now time.Time, deployed []*stackRow) []*stackRow {
	var changed, expired []*stackRow
	for _, row := range deployed {
		switch c := d.known[row.Name]; {
		case c.fingerprint != row.fingerprint:
			changed = append(changed, row)
		case c.failed || now.Sub(c.at) >= comparisonLifetime:
			expired = append(expired, row)
		}
	}
	byAge := func(a, b *stackRow) int { return d.known[a.Name].at.Compare(d.known[b.Name].at) }
	slices.SortStableFunc(changed, byAge)
	slices.SortStableFunc(expired, byAge)
	return first(slices.Concat(changed, expired), maxComparisons).First
}

func (d *driftSurvey) compareAll(ctx context.Context, now time.Time, rows []*stackRow, compare compareFunc) {
	ctx, cancel := context.WithTimeout(ctx, comparisonTimeout)
	defer cancel()
	results := make([]comparison, len(rows))
	var group errgroup.Group
	group.SetLimit(parallelComparisons)
	for i, row := range rows {
		group.Go(func() error {
			objects, err := compare(ctx, row.Stack)
			results[i] = comparison{fingerprint: row.fingerprint, at: now, drifted: namesOf(objects), failed: err != nil}
			return nil
		})
	}
	group.Wait() //nolint:errcheck // each result has its own failure
	for i, row := range rows {
		d.known[row.Name] = results[i]
	}
}

func namesOf(objects []*holdfast.ObjectDiff) some[string] {
	shown := first(objects, maxNames)
	names := some[string]{All: shown.All, More: shown.More}
	for _, o := range shown.First {
		names.First = append(names.First, command.KindOf(o.Kind).Noun+" "+o.Name)
	}
	return names
}
