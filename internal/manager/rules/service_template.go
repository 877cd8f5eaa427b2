package rules

import (
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// outdatesTemplates reports whether an update changes a label that the tasks have read through a template, and would not replace them.
// An engine expands templates only when it creates a container. The next run of a job gets the new value anyway.
func outdatesTemplates(tx *store.Tx, old, spec *api.ServiceSpec) bool {
	before, now := old.Annotations.Labels, spec.Annotations.Labels
	if maps.Equal(before, now) || store.Verbatim(tx) || servicespec.IsJob(spec) || !servicespec.SameTasksAndPorts(old, spec) {
		return false
	}

	isChanged := func(word string) bool {
		key := strings.TrimPrefix(word, ".")
		return before[key] != now[key]
	}
	return slices.ContainsFunc(templatesOf(tx, spec.Task.GetContainer()), func(text string) bool {
		_, rest, readsLabels := strings.Cut(text, ".Service.Labels")
		words := strings.FieldsFunc(rest, func(r rune) bool { return strings.ContainsRune(" \t\n\"`(){}|", r) })
		return readsLabels && slices.ContainsFunc(words, isChanged)
	})
}

// templatesOf returns the texts that an engine expands for a container.
func templatesOf(tx *store.Tx, c *api.ContainerSpec) []string {
	texts := append([]string{c.GetHostname()}, c.GetEnv()...)
	for _, m := range c.GetMounts() {
		texts = append(texts, m.GetSource(), m.GetTarget())
	}

	for _, r := range c.GetSecrets() {
		if s := store.Secrets.Get(tx, r.SecretID); s != nil && s.Spec.Templating != nil {
			texts = append(texts, string(s.Spec.Data))
		}
	}
	for _, r := range c.GetConfigs() {
		if config := store.Configs.Get(tx, r.ConfigID); config != nil && config.Spec.Templating != nil {
			texts = append(texts, string(config.Spec.Data))
		}
	}
	return texts
}
