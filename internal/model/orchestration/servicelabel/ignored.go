package servicelabel

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/cli/display"
)

const prefix = "holdfast."

// Ignored returns the labels of a service that look like ours, and have had no effect on its spec.
func Ignored(spec *api.ServiceSpec) (all []Finding) {
	for _, label := range slices.Sorted(maps.Keys(spec.Annotations.Labels)) {
		if why := misspelt(label); why != "" {
			all = append(all, Finding{label, why})
		}
	}
	for _, label := range []string{CacheVolumes, ShareVolumes} {
		if text := spec.Annotations.Labels[label]; text != "" && !hasValue(text, true) && !hasValue(text, false) {
			all = append(all, Finding{label, fmt.Sprintf("%q is neither true nor false", text)})
		}
	}
	for _, o := range settings() {
		text, given := o.text(spec)
		if !given {
			continue
		}
		switch _, err := o.read(spec, text); {
		case o.unfit(spec) != "":
			all = append(all, Finding{o.label, o.unfit(spec)})
		case err != nil:
			all = append(all, Finding{o.label, err.Error()})
		case !o.inEffect(spec):
			all = append(all, Finding{o.label, "it takes effect at the next update of the service, if the cluster format supports it"})
		}
	}
	return all
}

// Misplaced returns the labels that look like ours, among those of a container or of another object than a service.
func Misplaced(labels map[string]string) (all []Finding) {
	const where = "it works only as a service label: use deploy.labels or --label"
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		if slices.Contains(known(), label) {
			all = append(all, Finding{label, where})
		} else if why := misspelt(label); why != "" {
			all = append(all, Finding{label, "only service labels are read, and " + why})
		}
	}
	return all
}

// Overridden returns the labels of a changed service that have replaced a value which no label had set.
func Overridden(old, spec *api.ServiceSpec) (all []Finding) {
	for _, o := range settings() {
		if was := o.get(old); was != "" && was != o.get(spec) && o.inEffect(spec) && !o.inEffect(old) {
			all = append(all, Finding{o.label, fmt.Sprintf("overrides the previous setting --%s %s", o.flag, was)})
		}
	}
	return all
}

// misspelt returns a complaint about an unknown label that has our prefix or is close to a known one, and "" for all others.
func misspelt(label string) string {
	const longest = 64 // a longer one is close to none, and comparing takes time
	ofOtherObjects := strings.HasPrefix(label, prefix+"stack.") || strings.HasPrefix(label, prefix+"release.")
	if len(label) <= len(prefix) || ofOtherObjects || label == OneOff || label == OneOffShares || slices.Contains(known(), label) {
		return ""
	}
	guess := display.DidYouMean(label[:min(len(label), longest)], known())
	if guess == "" && !strings.HasPrefix(strings.ToLower(label), prefix) {
		return ""
	}
	return "there is no such label; " + cmp.Or(guess, "use one of "+strings.Join(known(), ", "))
}

func known() (labels []string) {
	for _, o := range settings() {
		labels = append(labels, o.label)
	}
	return append(labels, CacheVolumes, ShareVolumes)
}
