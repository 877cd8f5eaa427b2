package differential

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"holdfast/test/differential/world"
)

// tolerance is by how many seconds two times may differ: one tick.
const tolerance = 1

// verdict is the outcome of comparing two results.
type verdict struct {
	faults  []string
	excused []string        // the mismatches that are intended
	used    map[string]bool // the names of their differences
}

// compare holds our result against one of SwarmKit's.
func compare(s *scenario, ours, swarm world.Result, allowed []difference) verdict {
	v := verdict{used: map[string]bool{}}
	if swarm.Failure != "" {
		return verdict{faults: []string{"SwarmKit: " + swarm.Failure}}
	}
	for c := range situations(s, ours, swarm) {
		v.judge(fmt.Sprintf("period %d, %s", c.period+1, c.spec.Annotations.Name), c, allowed)
	}
	for _, name := range s.differs {
		if !v.used[name] {
			v.faults = append(v.faults, "the difference "+name+" does not occur")
		}
	}
	return v
}

func (v *verdict) judge(where string, c *situation, allowed []difference) {
	for _, aspect := range slices.Sorted(maps.Keys(c.ours)) {
		if same(aspect, c.ours[aspect], c.swarm[aspect]) || c.follows(aspect) {
			continue
		}
		text := fmt.Sprintf("%s: %s is [%s], in Swarm [%s]", where, aspect, c.ours[aspect], c.swarm[aspect])
		var names []string
		for _, d := range allowed {
			if applies, b := d.allows(c); applies && b[aspect] != nil && b[aspect](words(c.ours[aspect]), words(c.swarm[aspect])) {
				names, v.used[d.name] = append(names, d.name), true
			}
		}
		if names == nil {
			v.faults = append(v.faults, text)
		} else {
			v.excused = append(v.excused, fmt.Sprint(text, " ", names))
		}
	}
}

// follows reports whether an aspect cannot be compared, mostly because it depends on another one that differs and is judged itself.
func (c *situation) follows(aspect world.Aspect) bool {
	differs := func(a world.Aspect) bool { return c.ours[a] != c.swarm[a] }
	switch aspect {
	case world.History:
		return differs(world.Created) || differs(world.Tasks) ||
			c.before != nil && c.before.ours[aspect] != c.before.swarm[aspect]
	case world.Spread:
		return c.spreadsByChance() || len(words(c.ours[world.Containers])) != len(words(c.swarm[world.Containers]))
	case world.Strayed:
		return !c.hasVolume() // any node will do
	case world.UpdatedAt:
		return differs(world.Update)
	default:
		return false
	}
}

func same(aspect world.Aspect, a, b string) bool {
	if !strings.HasSuffix(string(aspect), "-at") {
		return a == b
	}
	return slices.EqualFunc(words(a), words(b), func(a, b string) bool { return max(number(a)-number(b), number(b)-number(a)) <= tolerance })
}

func words(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

func number(word string) int {
	n, err := strconv.Atoi(word)
	if err != nil {
		panic(err) // a difference has a bound for numbers on another aspect
	}
	return n
}
