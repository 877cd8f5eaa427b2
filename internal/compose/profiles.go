package compose

import (
	"fmt"
	"slices"
	"strings"
)

// allProfiles selects every profile, as in Compose.
const allProfiles = "*"

// selectProfiles removes services from the merged files if they have profiles and none of these
// is selected. It returns their keys. Nothing else in these services is checked.
func selectProfiles(model map[string]any, wanted []string, rep *report) (skipped []string) {
	services, ok := model["services"].(map[string]any)
	if !ok {
		return nil
	}
	known := map[string]bool{allProfiles: true}
	for _, key := range sortedKeys(services) {
		service, ok := services[key].(map[string]any)
		if !ok {
			continue
		}
		profiles := texts(service["profiles"])
		delete(service, "profiles")
		on := len(profiles) == 0 || slices.Contains(wanted, allProfiles)
		for _, p := range profiles {
			known[p] = true
			on = on || slices.Contains(wanted, p)
		}
		if !on {
			delete(services, key)
			skipped = append(skipped, key)
			rep.warn(fmt.Sprintf("services.%s: skipped: none of its profiles is selected (%s)", key, strings.Join(profiles, ", ")))
		}
	}
	for _, p := range wanted {
		if !known[p] {
			rep.warn(fmt.Sprintf("profile %s: no service uses this profile", p))
		}
	}
	return skipped
}

// texts returns the strings in a list.
func texts(list any) []string {
	var found []string
	all, _ := list.([]any)
	for _, element := range all {
		if s, ok := element.(string); ok {
			found = append(found, s)
		}
	}
	return found
}
