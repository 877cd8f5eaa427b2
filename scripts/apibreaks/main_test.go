package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	changelog := filepath.Join(t.TempDir(), "CHANGELOG.md")
	const text = "# Changelog\n\n## Next\n\n### Needs action\n\n* `typed.Cache.List` and `holdfast/old` are gone. Use `typed.Cache.Items`.\n"
	if err := os.WriteFile(changelog, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	for report, want := range map[string]string{ // a part of the error, or "" if the check passes
		"": "",
		"holdfast/client/typed (*Cache[T]).List: removed\n":                "",
		"holdfast/old removed\n":                                           "",
		"holdfast/manager/state/store Format: value changed from 7 to 8\n": "",

		"holdfast/manager Kept: changed from holdfast/a/b.Kept to holdfast/c/b.Kept\n":  "",
		"holdfast/manager Kept: changed from holdfast/a/b.Kept to holdfast/a/c.Kept\n":  "`manager.Kept`",
		"holdfast/manager Kept: changed from holdfast/a/b.Kept to *holdfast/c/b.Kept\n": "`manager.Kept`",

		"holdfast/client/typed (*Cache[T]).Items: removed\n":                   "`typed.Cache.Items`",
		"holdfast/client/typed Cache: removed\n":                               "`typed.Cache`",
		"holdfast/client/typed Pair[K, V].Key: removed\n":                      "`typed.Pair.Key`",
		"holdfast/client Options.Retry: changed from int to a/b.C\n":           "`client.Options.Retry`",
		"holdfast/client (*conn).Close, method set of *Client: removed\n":      "`client.conn.Close`",
		"holdfast/client removed\n":                                            "`holdfast/client`",
		"holdfast/manager/state/store Format: value changed from 7 to 6\n":     "`store.Format`",
		"holdfast/manager/state/store FormatExec: value changed from 3 to 4\n": "`store.FormatExec`",
		"holdfast/client Incompatible changes\n":                               "cannot read",
	} {
		err := check(report, changelog)
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: got %v, want %q", report, err, want)
		}
	}
}
