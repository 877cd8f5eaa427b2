package grid

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// story is one cell of the grid.
type story struct{ setting, first, program, moment, second, recovery string }

// axes returns the values of each part of a story.
func axes() [][]string {
	return [][]string{
		slices.Sorted(maps.Keys(settings())),
		strings.Fields("update deploy atomic strict docker-update docker-deploy"),
		strings.Fields("good boot stumble crash falter quit sick nopull nowhere huge large badjob"),
		strings.Fields("200ms 3s 6s 11s 45s"),
		strings.Fields(`none label env force edits up backup good crash deploy-good atomic-crash other-fails again back stack-back pause rotate
			docker-label docker-env docker-up docker-backup docker-good docker-crash docker-deploy-good docker-back docker-retry docker-fix
			docker-prune elect outage reboot cut drain kill debug unheard-label`),
		strings.Fields("none again back stack-back stable ui-back crash atomic-crash docker-back docker-label docker-revert"),
	}
}

func storyOf(v []string) story { return story{v[0], v[1], v[2], v[3], v[4], v[5]} }

func (s story) values() []string {
	return []string{s.setting, s.first, s.program, s.moment, s.second, s.recovery}
}

func (s story) String() string { return strings.Join(s.values(), "/") }

func (s story) delay() time.Duration {
	d, _ := time.ParseDuration(s.moment) // it is a value of the axis
	return d
}

func among(value string, values ...string) bool { return slices.Contains(values, value) }

// isOnly reports whether a value is one of some, or is empty.
func isOnly(value string, allowed ...string) bool { return value == "" || among(value, allowed...) }

// isValid reports whether the values of a story make sense together. Values that are empty fit all others.
func (s story) isValid() bool { return s.fitsSetting() && s.fitsProgram() && s.fitsSecond() }

func (s story) fitsSetting() bool {
	switch s.setting {
	case "global":
		return !among(s.second, "up", "backup", "docker-up", "docker-backup", "docker-retry")
	case "parallel": // it has one task on each node already
		return !among(s.second, "up", "docker-up")
	case "secrets": // each version has a secret of its own
		return s.second != "rotate"
	case "job": // docker knows no dependencies
		return s.first != "docker-deploy" && s.second != "docker-deploy-good"
	case "continue": // a program that starts and fails is meant to reach all slots
		losesTask := isOnly(s.second, "kill", "reboot", "cut", "drain")
		return isOnly(s.first, "update", "deploy") && isOnly(s.program, "nopull") && losesTask && isOnly(s.recovery, "none")
	case "young": // it matters only to a second rollback
		return isOnly(s.first, "update") && isOnly(s.second, "back") && isOnly(s.recovery, "back", "stable")
	case "neighbor": // the same file again is no release, and reports the neighbor's crashes
		return s.isPlainRelease() && isOnly(s.recovery, "none", "stack-back")
	case "timer", "swap":
		return s.isPlainRelease() && isOnly(s.recovery, "none", "again", "stack-back")
	}
	return true
}

// isPlainRelease reports whether a story deploys a good file, and no user interferes with that.
func (s story) isPlainRelease() bool {
	return isOnly(s.first, "deploy", "atomic") && isOnly(s.program, "good", "boot") && isOnly(s.second, "none", "elect")
}

func (s story) fitsProgram() bool {
	switch s.program {
	case "large":
		return isOnly(s.setting, "volume")
	case "badjob":
		skipsJobByHand := s.second == "docker-retry" && !isOnly(s.first, "deploy")
		return isOnly(s.setting, "job") && isOnly(s.first, "deploy", "atomic", "strict") && s.second != "docker-deploy-good" && !skipsJobByHand
	}
	return true
}

func (s story) fitsSecond() bool {
	switch s.second {
	case "none":
		return isOnly(s.moment, "45s")
	case "debug": // it needs a version that has served, and whose tasks are restarted for ever
		hasServed := isOnly(s.moment, "45s") && isOnly(s.program, "good")
		return hasServed && isOnly(s.recovery, "none", "back") && !among(s.setting, "attempts", "canary")
	case "unheard-label": // it needs a task that was reported as running, and has not crashed yet
		isAboutToCrash := isOnly(s.program, "crash") && isOnly(s.moment, "3s")
		return isAboutToCrash && isOnly(s.setting, "one-rollback") && isOnly(s.first, "update") && isOnly(s.recovery, "none", "stable")
	}
	return true
}

// matching returns the stories that match a name, each part of which may be * or a list with commas.
func matching(pattern string) (all []story, _ error) {
	parts := strings.Split(pattern, "/")
	if len(parts) != len(axes()) {
		return nil, fmt.Errorf("%q must be SETTING/FIRST/PROGRAM/MOMENT/SECOND/RECOVERY", pattern)
	}

	prefixes := [][]string{nil}
	for i, axis := range axes() {
		values := axis
		if parts[i] != "*" {
			values = strings.Split(parts[i], ",")
		}

		var longer [][]string
		for _, value := range values {
			if !slices.Contains(axis, value) {
				return nil, fmt.Errorf("%q is not one of %v", value, axis)
			}
			for _, prefix := range prefixes {
				longer = append(longer, append(slices.Clone(prefix), value))
			}
		}
		prefixes = longer
	}

	for _, values := range prefixes {
		if s := storyOf(values); s.isValid() {
			all = append(all, s)
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("the values of %q do not fit together", pattern)
	}
	return all, nil
}

// complete fills the empty values of a valid story at random.
func (s story) complete(r *rand.Rand, axes [][]string) story {
	for {
		values := s.values()
		for i, axis := range axes {
			if values[i] == "" {
				values[i] = axis[r.IntN(len(axis))]
			}
		}
		if drawn := storyOf(values); drawn.isValid() {
			return drawn
		}
	}
}
