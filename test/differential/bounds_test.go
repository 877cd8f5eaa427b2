package differential

import (
	"maps"
	"slices"
	"strconv"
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

// less and more allow sums that differ by at most n.
func less(n int) bound {
	return func(ours, swarm []string) bool { return sum(ours) < sum(swarm) && sum(swarm)-sum(ours) <= n }
}

func more(n int) bound { return reversed(less(n)) }

// shorter and longer allow lists whose lengths differ by at most n.
func shorter(n int) bound {
	return func(ours, swarm []string) bool { return len(ours) < len(swarm) && len(swarm)-len(ours) <= n }
}

func longer(n int) bound { return reversed(shorter(n)) }

func reversed(b bound) bound { return func(ours, swarm []string) bool { return b(swarm, ours) } }

// within allows a sum on our side that is within limits.
func within(least, most int) bound {
	return func(ours, _ []string) bool { return sum(ours) >= least && sum(ours) <= most }
}

// between allows a sum on our side that is within limits, and is less than Swarm's.
func between(least, most int) bound {
	return func(ours, swarm []string) bool { return within(least, most)(ours, nil) && sum(ours) < sum(swarm) }
}

// exactly allows one number on our side.
func exactly(n int) bound { return is(strconv.Itoa(n)) }

// having allows a list on our side that has a value n times, and at most a number of others.
func having(n int, value string, others int) bound {
	return func(ours, _ []string) bool {
		rest := slices.DeleteFunc(slices.Clone(ours), func(word string) bool { return word == value })
		return len(ours)-len(rest) == n && len(rest) <= others
	}
}

// prefix allows the first of Swarm's times.
func prefix(ours, swarm []string) bool {
	return len(ours) < len(swarm) && later(0)(ours, swarm[:len(ours)])
}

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

// added allows at most n more of one value.
func added(n int, value string) bound {
	return func(ours, swarm []string) bool { return longer(n)(ours, swarm) && apartFrom(value)(ours, swarm) }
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

// backedOff allows the times of a crash loop in which the restart delay doubles from the second restart on, up to a limit.
func backedOff(delay, most, slots int) bound {
	return func(ours, swarm []string) bool {
		pause, lag := delay, 0
		for i := range ours {
			if i >= 2*slots && i%slots == 0 {
				pause = min(2*pause, most)
				lag += pause - delay
			}
			if i >= len(swarm) || !shifted(lag, lag)(ours[i:i+1], swarm[i:i+1]) {
				return false
			}
		}
		return len(ours) > 2*slots
	}
}

// and returns the bounds of both.
func (b bounds) and(others bounds) bounds {
	maps.Copy(b, others)
	return b
}

// fewerRuns allows that Swarm starts or ends up to n containers more than we do, and so has a second copy in a slot.
func fewerRuns(n int) bounds {
	return bounds{world.Created: less(n), world.Starts: less(n), world.StartedAt: shorter(n), world.EndedAt: shorter(n), world.Copies: less(1)}
}

// moreRuns allows that we start up to n containers more than Swarm does.
func moreRuns(n int) bounds {
	return bounds{world.Created: more(n), world.Starts: more(n), world.StartedAt: longer(n)}
}

// keepsRunning allows that up to n more tasks run at the end.
func keepsRunning(n int) bounds {
	return bounds{world.Available: more(n), world.Containers: longer(n), world.Tasks: added(n, "running/running")}
}

// moreRunning allows at most n more running tasks, also in the place of those that Swarm is about to restart.
func moreRunning(n int) bound {
	return func(ours, swarm []string) bool {
		started := slices.DeleteFunc(slices.Clone(swarm), func(word string) bool { return word == "ready/ready" })
		return added(n, "running/running")(ours, swarm) || added(n, "running/running")(ours, started)
	}
}
