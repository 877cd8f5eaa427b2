package placement

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"holdfast/api"
)

// slowBest states the order of nodes in the plainest way.
func slowBest(c *cluster, d *demand) (best *host) {
	var least []int
	for h := range c.engines.Scan {
		score, near := []int{0}, c.engines.Items()
		if c.failures.avoid(h, d, time.Time{}) {
			score[0] = 1
		}
		for _, label := range []string{"zone", "rack"}[:len(d.placement.Preferences)] {
			near = slices.DeleteFunc(near, func(o *host) bool {
				return o.node.Spec.Annotations.Labels[label] != h.node.Spec.Annotations.Labels[label]
			})
			sum := 0
			for _, o := range near {
				sum += o.services[d.service]
			}
			score = append(score, sum)
		}
		score = append(score, h.services[d.service])
		if h.refuses(d) == accepted && (best == nil || slices.Compare(score, least) < 0) {
			best, least = h, score
		}
	}
	return best
}

func spreadOver(labels ...string) (all []*api.PlacementPreference) {
	for _, l := range labels {
		spread := &api.PlacementPreference_Spread{Spread: &api.SpreadOver{SpreadDescriptor: "node.labels." + l}}
		all = append(all, &api.PlacementPreference{Preference: spread})
	}
	return all
}

// The heaps and the shortcut choose the nodes that a comparison of all nodes does.
func TestRanking(t *testing.T) {
	for seed := range uint64(200) {
		r, c := rand.New(rand.NewPCG(seed, 0)), newCluster(nil) //nolint:gosec // the same numbers each time
		for i := range r.IntN(12) {
			n := newNode(fmt.Sprint("n", i))
			n.Description.Resources.NanoCPUs = r.Int64N(6)
			n.Spec.Annotations.Labels = map[string]string{"zone": fmt.Sprint(r.IntN(3)), "rack": fmt.Sprint(r.IntN(2))}
			c.setNode(n.ID, n)
			c.failures[site{version{service: fmt.Sprint(r.IntN(3))}, n.ID}] = map[string]failure{"t": {weight: tooMany}}
		}
		for range 8 {
			d := &demand{
				version: version{service: fmt.Sprint(r.IntN(3))}, amounts: []amount{{resource{class: cpu}, r.Int64N(2)}},
				placement: &api.Placement{MaxReplicas: r.Uint64N(4), Preferences: spreadOver("zone", "rack")[:r.IntN(3)]},
			}
			fast := chooser{cluster: c, demand: d}
			for range r.IntN(12) {
				got := fast.next()
				if want := slowBest(c, d); got != want {
					t.Fatalf("seed %d: got %v, want %v", seed, got, want)
				}
				if got != nil {
					c.count(d.on(got), 1)
				}
			}
		}
	}
}
