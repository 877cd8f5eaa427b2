package version

import (
	"testing"

	"holdfast/api/holdfast"
)

func TestDescribeVersions(t *testing.T) {
	for want, versions := range map[string][]string{
		"":                                {"", ""},
		"The manager runs version 0.8.0.": {"0.8.0"},
		"The managers run version 0.8.0.": {"0.8.0", "0.8.0"},
		"Of the managers, a runs version 0.7.0, b runs version 0.8.0.": {"0.7.0", "0.8.0"},
		"Of the managers, b runs version 0.8.0.":                       {"", "0.8.0"},
	} {
		var members []*holdfast.Member
		for i, version := range versions {
			members = append(members, &holdfast.Member{Hostname: "ab"[i : i+1], Version: version})
		}
		if got := describeVersions(members); got != want {
			t.Errorf("%q: got %q, want %q", versions, got, want)
		}
	}
}
