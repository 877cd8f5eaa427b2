package differential

import (
	"maps"
	"slices"
	"strings"

	"holdfast/test/differential/world"
)

// bound reports whether our list for an aspect differs from Swarm's in the intended direction.
type bound func(ours, swarm []string) bool

type bounds map[world.Aspect]bound

func sum(list []string) (total int) {
	for _, word := range list {
		total += number(word)
	}
	return total
}

func less(ours, swarm []string) bool    { return sum(ours) < sum(swarm) }
func more(ours, swarm []string) bool    { return sum(ours) > sum(swarm) }
func shorter(ours, swarm []string) bool { return len(ours) < len(swarm) }
func longer(ours, swarm []string) bool  { return len(ours) > len(swarm) }

// is allows one value on our side.
func is(value string) bound {
	return func(ours, _ []string) bool { return slices.Equal(ours, words(value)) }
}

// instead allows one value where Swarm has one of some others.
func instead(value string, ofSwarm ...string) bound {
	return func(ours, swarm []string) bool {
		return is(value)(ours, nil) && slices.Contains(ofSwarm, strings.Join(swarm, ","))
	}
}

// apartFrom allows lists that are equal without some values.
func apartFrom(values ...string) bound {
	without := func(list []string) []string {
		return slices.DeleteFunc(slices.Clone(list), func(word string) bool { return slices.Contains(values, word) })
	}
	return func(ours, swarm []string) bool { return slices.Equal(without(ours), without(swarm)) }
}

// renamed allows lists of one length that are equal without some values.
func renamed(values ...string) bound {
	return func(ours, swarm []string) bool { return len(ours) == len(swarm) && apartFrom(values...)(ours, swarm) }
}

// added allows more of one value.
func added(value string) bound {
	return func(ours, swarm []string) bool { return longer(ours, swarm) && apartFrom(value)(ours, swarm) }
}

// shifted allows the same number of events, each between least and most seconds later than in Swarm.
func shifted(least, most int) bound {
	return func(ours, swarm []string) bool {
		return slices.EqualFunc(ours, swarm, func(a, b string) bool {
			shift := number(a) - number(b)
			return shift >= least-tolerance && shift <= most+tolerance
		})
	}
}

func later(most int) bound   { return shifted(0, most) }
func earlier(most int) bound { return shifted(-most, 0) }

// overSooner allows no more events, of which the last is at most slack seconds later than in Swarm.
func overSooner(slack int) bound {
	return func(ours, swarm []string) bool {
		return len(ours) == 0 || len(ours) <= len(swarm) && number(ours[len(ours)-1]) <= number(swarm[len(swarm)-1])+slack+tolerance
	}
}

// backedOff allows the times of a crash loop in which the restart delay doubles from the second restart on.
func backedOff(delay, slots int) bound {
	return func(ours, swarm []string) bool {
		pause, lag := delay, 0
		for i := range ours {
			if i >= 2*slots && i%slots == 0 {
				pause = min(2*pause, 300)
				lag += pause - delay
			}
			if i >= len(swarm) || !later(lag)(ours[i:i+1], swarm[i:i+1]) {
				return false
			}
		}
		return len(ours) > 2*slots
	}
}

// noFuller allows a spread whose fullest node has no more containers.
func noFuller(ours, swarm []string) bool {
	return number(ours[len(ours)-1]) <= number(swarm[len(swarm)-1])
}

// and returns the bounds of both.
func (b bounds) and(others bounds) bounds {
	maps.Copy(b, others)
	return b
}

// fewerRuns allows that Swarm starts or ends containers where we do not.
func fewerRuns() bounds {
	return bounds{world.Created: less, world.Starts: less, world.StartedAt: shorter, world.EndedAt: shorter, world.Copies: less}
}

// moreRuns allows that we start containers where Swarm does not.
func moreRuns() bounds {
	return bounds{world.Created: more, world.Starts: more, world.StartedAt: longer}
}

// keepsRunning allows that more tasks run at the end.
func keepsRunning() bounds {
	return bounds{world.Available: more, world.Containers: longer, world.Tasks: added("running/running")}
}
