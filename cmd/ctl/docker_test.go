package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/cmd/ctl/internal/root"
)

// lacking has the commands and flags of docker that ctl does not have, and why.
var lacking = map[string]string{
	"network connect":                 "is about the containers of one engine",
	"network disconnect":              "is about the containers of one engine",
	"network prune":                   "is mostly about the networks of one engine",
	"network create config-only":      "such a network belongs to one engine",
	"network create ipv4":             "has no field: the networks of a cluster always have IPv4",
	"network inspect verbose,v":       "shows what one engine has learned from its peers",
	"network ls filter:dangling":      "depends on the containers of one engine",
	"stack config skip-interpolation": "ctl checks the files, which it cannot do without the values",
}

func TestDockerFlags(t *testing.T) {
	list, err := os.ReadFile(filepath.Join("testdata", "docker.flags"))
	if err != nil {
		t.Fatal(err)
	}
	root, missing := root.New(&command.Env{}), map[string]bool{}
	for line := range strings.Lines(string(list)) {
		words := strings.Fields(line)
		if words[0] == "#" {
			continue
		}
		name := words[0] + " " + words[1]
		cmd, rest, err := root.Find(words[:2])
		if err != nil || len(rest) > 0 {
			missing[name] = true
			continue
		}
		for _, flag := range words[2:] {
			if !hasFlag(cmd, flag) {
				missing[name+" "+flag] = true
			}
		}
	}
	for what := range missing {
		if lacking[what] == "" {
			t.Errorf("ctl lacks %s", what)
		}
	}
	for what := range lacking {
		if !missing[what] {
			t.Errorf("%s is listed as lacking, but is not", what)
		}
	}
}

func hasFlag(cmd *cobra.Command, flag string) bool {
	if key, ok := strings.CutPrefix(flag, "filter:"); ok {
		f := cmd.Flag("filter")
		return f != nil && slices.Contains(f.Value.(*listing.Filter).Keys(), key)
	}
	name, short, _ := strings.Cut(flag, ",")
	f := cmd.Flag(name)
	return f != nil && (short == "" || f.Shorthand == short)
}
