package usage

import (
	"strings"

	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
)

// Summary returns the short help of a group that has only the commands from Verbs.
func Summary(k *kinds.Kind) string {
	switch k.Number {
	case holdfast.Kind_KIND_EXTENSION:
		return "Manage extensions, which define the kinds of resources"
	case holdfast.Kind_KIND_RELEASE:
		return "Show releases, which are the numbered deployments of stacks"
	case holdfast.Kind_KIND_VOLUME:
		return "Manage cluster volumes (CSI), which are stored but cannot be mounted"
	}
	if k.ReadOnly {
		return "Show " + PluralOf(k)
	}
	return "Manage " + PluralOf(k)
}

// PluralOf returns how the help refers to all objects of a kind.
func PluralOf(k *kinds.Kind) string {
	if k.Number == holdfast.Kind_KIND_SWARM {
		return "the Docker swarm that this cluster follows"
	}
	return k.Noun + "s"
}

// SubjectOf returns how the help refers to one object of a kind.
func SubjectOf(k *kinds.Kind) string {
	switch k.Number {
	case holdfast.Kind_KIND_CLUSTER:
		return "the cluster's settings"
	case holdfast.Kind_KIND_SWARM:
		return "the followed Docker swarm's settings"
	case holdfast.Kind_KIND_EXTENSION:
		return "an extension"
	}
	return "a " + k.Noun
}

// ExampleOf returns a typical name for an object of a kind, or "" if its commands need no name.
func ExampleOf(k *kinds.Kind) string {
	return map[holdfast.Kind]string{
		holdfast.Kind_KIND_CONFIG:       "site.conf",
		holdfast.Kind_KIND_EXTENSION:    "widget",
		holdfast.Kind_KIND_LOCAL_VOLUME: "shop_data",
		holdfast.Kind_KIND_NETWORK:      "backend",
		holdfast.Kind_KIND_NODE:         "worker-1",
		holdfast.Kind_KIND_RELEASE:      "shop.3",
		holdfast.Kind_KIND_RESOURCE:     "widget/a",
		holdfast.Kind_KIND_SECRET:       "db-password",
		holdfast.Kind_KIND_SERVICE:      "web",
		holdfast.Kind_KIND_TASK:         "x7k2m9qd4tfe",
		holdfast.Kind_KIND_VOLUME:       "data",
	}[k.Number]
}

// ExamplesOf returns one example line for each command, applied to a typical object of the kind.
func ExamplesOf(k *kinds.Kind, commands ...string) string {
	lines := make([]string, len(commands))
	for i, command := range commands {
		lines[i] = strings.TrimRight("  ctl "+k.Noun+" "+command+" "+ExampleOf(k), " ")
	}
	return strings.Join(lines, "\n")
}

// LsExamples returns the examples for the ls command of a kind.
func LsExamples(k *kinds.Kind) string {
	ls, filter := "  ctl "+k.Noun+" ls ", "-l 'tier=front, env in (test,prod)'"
	switch k.Number {
	case holdfast.Kind_KIND_SWARM:
		return ""
	case holdfast.Kind_KIND_EXTENSION:
		return ls + "--sort name"
	case holdfast.Kind_KIND_NODE:
		filter = "-f role=worker -l disk=ssd"
	case holdfast.Kind_KIND_RELEASE:
		filter = "-l .stack=shop"
	case holdfast.Kind_KIND_TASK:
		filter = "--service web -f desired-state=running"
	}
	return ls + filter + "\n" + ls + "--sort changed --reverse"
}
