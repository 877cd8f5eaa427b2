package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// replaceInServices corrects the merged services where the rules of Compose give a spec that the managers refuse, and those of Docker
// let the later file win.
func (ls layers) replaceInServices(model map[string]any) {
	for key, service := range mappings(model, "services") {
		for list, claim := range map[string]func(map[string]any) string{"ports": claimedPort, "secrets": claimedFile, "configs": claimedFile} {
			merged, ok := service[list].([]any)
			if versions := ls.values("services", key, list); ok && len(versions) > 1 {
				service[list] = dropReplaced(merged, versions, claim)
			}
		}
		for _, image := range slices.Backward(ls.values("services", key, "image")) {
			if service["image"] == "" {
				service["image"] = image
			}
		}
	}
}

// dropReplaced removes the entries of a merged list whose port or file a later version of the list claims, too. Conflicts within one
// version stay, so that they are reported.
func dropReplaced(merged, versions []any, claim func(map[string]any) string) []any {
	text := func(entry any) string { return fmt.Sprintf("%#v", entry) }
	lastClaim, lastEntry := map[string]int{}, map[string]int{} // the last version that has each
	for i, version := range versions {
		for _, entry := range entries(version) {
			lastClaim[claim(entry)], lastEntry[text(entry)] = i, i
		}
	}
	present := map[string]bool{} // the claims whose last version is in the merged list
	isLast := func(entry map[string]any) bool {
		version, known := lastEntry[text(entry)] // an entry from extends or include is in no version
		return !known || version == lastClaim[claim(entry)]
	}
	for _, entry := range entries(merged) {
		if isLast(entry) {
			present[claim(entry)] = true
		}
	}
	return slices.DeleteFunc(merged, func(item any) bool {
		entry, _ := item.(map[string]any)
		return claim(entry) != "" && present[claim(entry)] && !isLast(entry)
	})
}

// claimedPort returns the port and the protocol that an entry of ports publishes, or "" if the cluster chooses the port.
func claimedPort(entry map[string]any) string {
	if publishedPort(entry) == "" {
		return ""
	}
	return publishedPort(entry) + "/" + strings.ToLower(cmp.Or(scalar(entry["protocol"]), "tcp"))
}

func publishedPort(entry map[string]any) string {
	return strings.TrimLeft(scalar(entry["published"]), "0")
}

// claimedFile returns the name of the file in the container for an entry of secrets or configs.
func claimedFile(entry map[string]any) string {
	return cmp.Or(scalar(entry["target"]), scalar(entry["source"]))
}

// scalar returns a value as text, or "" for nil.
func scalar(value any) string {
	if value == nil {
		return ""
	}
	return fmt.Sprint(value)
}
