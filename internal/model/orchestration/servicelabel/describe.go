package servicelabel

// Description says how to use a label. The manual's table of labels is generated from it.
type Description struct {
	Label string
	Flag  string // the equivalent flag of ctl service, or "" if there is none
	Value string // the accepted values, in Markdown
}

// Descriptions returns all labels that the managers read.
func Descriptions() (all []Description) {
	values := map[string]string{
		ReplaceAfter:     "A duration such as `30s`, or `never`",
		StartDeadline:    "A duration, or `0` for no limit",
		ProgressDeadline: "A duration, or `0` for no limit. Does not apply to jobs.",
		Canary:           "A number of tasks. Does not apply to jobs.",
		PromoteAfter:     "A duration. Does not apply to jobs.",
		RestartMaxDelay:  "A duration",
		Rebalance:        "`true` or `false`",
		Sticky:           "`true`, or `false` if the local volumes are caches",
		Schedule:         "A cron expression. Applies only to jobs.",
		TimeZone:         "A time zone such as `Europe/Berlin`",
		Overlap:          "`skip`, `replace` or `wait`",
		Suspended:        "`true` or `false`",
	}
	for _, o := range settings() {
		all = append(all, Description{o.label, o.flag, values[o.label]})
	}
	return append(all,
		Description{CacheVolumes, "", "`true` if the local volumes are caches, so that tasks fail over without them"},
		Description{ShareVolumes, "", "`true` if a task and its successor may write to a volume at the same time"},
	)
}
