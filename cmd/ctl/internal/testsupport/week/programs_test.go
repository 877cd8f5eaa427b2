package week

import (
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/testsupport/simcluster"
)

// The tag of an image ends with its behavior.
const (
	good       = "good"
	crashes    = "crash"           // after two seconds
	unhealthy  = "unhealthy-crash" // without ever running
	crashLate  = "late"            // after 40 seconds
	crashOnce  = "once"            // only its first container, after twelve seconds
	stumbles   = "stumble"         // only its first container, after two seconds
	breaks     = "broken"          // a migration, after ten seconds
	needsDB    = "needs-db"        // it crashes after two seconds while no good database runs
	impossible = "nowhere"         // it is deployed with a constraint that no node meets
	boots      = "boot"            // it is starting for 15 seconds, and then stays up
	falters    = "falter"          // it crashes after eight seconds, just after the monitor period
	works      = "work"            // it completes after 20 seconds
	sluggish   = "sluggish"        // it takes long to become healthy, and to stop
)

const sluggishBoot, sluggishStop = 90 * time.Second, 8 * time.Second

func is(image, behavior string) bool { return strings.HasSuffix(image, behavior) }

type (
	container = simcluster.Container
	engine    = simcluster.Engine
)

// behavior returns what the program in a container does.
func (w *world) behavior(c *container) simcluster.Behavior {
	crashesAfter := func(d time.Duration) simcluster.Behavior {
		return simcluster.Behavior{Exit: api.TaskState_FAILED, Lifetime: d}
	}

	switch {
	case is(c.Image, unhealthy):
		return simcluster.Behavior{IsUnhealthy: true}
	case is(c.Image, boots):
		return simcluster.Behavior{Boot: 15 * time.Second}
	case is(c.Image, sluggish):
		return simcluster.Behavior{Boot: sluggishBoot, Shutdown: sluggishStop}
	case is(c.Image, works):
		return simcluster.Behavior{Exit: api.TaskState_COMPLETE, Lifetime: 20 * time.Second}
	case is(c.Image, crashLate):
		return crashesAfter(40 * time.Second)
	case is(c.Image, crashOnce) && w.isFirstWithItsImage(c):
		return crashesAfter(12 * time.Second)
	case is(c.Image, falters):
		return crashesAfter(8 * time.Second)
	case is(c.Image, breaks):
		return crashesAfter(10 * time.Second)
	case is(c.Image, crashes),
		is(c.Image, stumbles) && w.isFirstWithItsImage(c),
		is(c.Image, needsDB) && !slices.ContainsFunc(w.running("shop_db"), isGood):
		return crashesAfter(2 * time.Second)
	}
	return simcluster.Behavior{}
}

func (w *world) isFirstWithItsImage(c *container) bool {
	i := slices.IndexFunc(w.containers, func(other *container) bool { return other.Image == c.Image })
	return i >= 0 && w.containers[i] == c
}
