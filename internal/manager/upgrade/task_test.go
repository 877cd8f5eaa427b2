package upgrade_test

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/internal/wire/clusterformat"
)

func TestWhoMayRaiseTheFormat(t *testing.T) {
	const ancient, oldest, newest = 5, clusterformat.Oldest, clusterformat.Newest
	upgraded, ofLastRelease, old := peer{reads: newest}, peer{reads: oldest}, peer{reads: ancient}
	for name, c := range map[string]struct {
		from     uint32
		isHeld   bool
		other    peer
		want     uint32
		handedTo uint64
	}{
		"all are upgraded":                 {from: oldest, other: upgraded, want: newest},
		"one reads an even newer format":   {from: oldest, other: peer{reads: newest + 1}, want: newest},
		"one runs the last release":        {from: oldest, other: ofLastRelease, want: oldest},
		"one has not reported its format":  {from: oldest, other: peer{}, want: oldest},
		"one is unreachable":               {from: oldest, other: peer{reads: newest, isAway: true}, want: oldest},
		"the format is held":               {from: oldest, isHeld: true, other: upgraded, want: oldest},
		"old data, and all are upgraded":   {from: ancient, other: upgraded, want: newest},
		"old data without a format":        {other: upgraded, want: newest},
		"old data, and the last release":   {from: ancient, other: ofLastRelease, want: oldest},
		"old data, and a dead member":      {from: ancient, other: peer{reads: ancient, isAway: true}, want: oldest},
		"old data, and an old voter":       {from: ancient, other: old, want: ancient, handedTo: 3},
		"old data, and an old learner":     {from: ancient, other: peer{reads: ancient, isLearner: true}, want: ancient},
		"old data, and no report":          {from: ancient, other: peer{}, want: ancient},
		"old data that is held":            {from: ancient, isHeld: true, other: upgraded, want: ancient},
		"held, and the last release leads": {from: ancient, isHeld: true, other: ofLastRelease, want: ancient, handedTo: 3},
		"held, and the old member is dead": {from: ancient, isHeld: true, other: peer{reads: ancient, isAway: true}, want: ancient},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := newCluster(t, api.Cluster{Format: c.from, Spec: api.ClusterSpec{HoldFormat: c.isHeld}}, upgraded, c.other)
				cluster.lead(cluster, time.Minute)

				if got := cluster.ClusterFormat(); got != c.want || cluster.handedTo != c.handedTo {
					t.Errorf("format %d, and handed over to %d; want %d and %d", got, cluster.handedTo, c.want, c.handedTo)
				}
			})
		})
	}
}

// A leader that was just elected has not heard from every member that runs.
func TestNewLeaderWaitsForTheReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t, api.Cluster{Format: 5}, peer{reads: clusterformat.Newest}, peer{isAway: true})
		cluster.lead(cluster, time.Second)

		if got := cluster.ClusterFormat(); got != 5 {
			t.Errorf("after a second, the format is %d", got)
		}
	})
}
