package manager

import (
	"cmp"
	"errors"
	"regexp"

	"holdfast/errkind"
)

// fieldsByFlag returns the field of Config that each flag of managerd sets.
func fieldsByFlag() map[string]string {
	return map[string]string{
		"--state-dir":            "Config.StateDir",
		"--listen-control-api":   "Config.Control",
		"--listen-remote-api":    "Config.Remote",
		"--advertise-remote-api": "Config.Advertise",
		"--listen-gossip":        "Config.Gossip",
		"--listen-metrics":       "Config.Metrics",
		"--join-addr":            "Config.Join",
		"--join-token":           "Config.Token",
		"--replace":              "Config.Replace",
		"--hostname":             "Config.Hostname",
		"--listen-docker-api":    "Config.Docker.Listen",
		"--docker-api-group":     "Config.Docker.Group",
		"--docker-engine":        "Config.Docker.Engine",
		"--listen-http-api":      "Config.HTTP.Listen",
		"--http-api-group":       "Config.HTTP.Group",
		"--plugin-engine":        "Config.PluginEngine",
	}
}

// namingFields returns err with fields of Config in the place of managerd's flags. It rewrites the text, because some of these errors
// come from the leader, which does not know whether the manager that asks is embedded.
func namingFields(err error) error {
	if err == nil {
		return nil
	}
	text, hint := replaceFlags(err.Error()), replaceFlags(errkind.Hint(err))
	if text == err.Error() && hint == errkind.Hint(err) {
		return err
	}
	named := errkind.Error{Kind: errkind.Of(err), Msg: text}
	if e, ok := errors.AsType[*errkind.Error](err); ok && e.Error() == err.Error() {
		named = *e
		named.Field, named.Msg = replaceFlags(e.Field), replaceFlags(e.Msg)
	}
	named.Hint, named.Err = hint, err
	return &named
}

// replaceFlags replaces the flags in a text. It keeps those of a command that the text suggests, since the command needs them.
func replaceFlags(text string) string {
	const command, flag = `\b(?:managerd|ctl|docker) [^;,]*`, `\B--[a-z-]+`
	fields := fieldsByFlag()
	return regexp.MustCompile(command+"|"+flag).ReplaceAllStringFunc(text, func(found string) string {
		return cmp.Or(fields[found], found)
	})
}

// errNoEmbeddedState is the error of an embedded manager that has no state, and neither founds nor joins a cluster.
func errNoEmbeddedState(cfg Config) error {
	if !cfg.NoNewCluster {
		return errkind.Field("Config.StateDir", "%s is not empty, but contains no manager state", cfg.StateDir).
			WithHint("a new cluster needs an empty state directory")
	}
	return &errkind.Error{
		Kind: errkind.NotFound, Field: "Config.StateDir",
		Msg: cfg.StateDir + " contains no manager state, and Config.NoNewCluster forbids founding a cluster",
		Hint: "check that the disk is mounted. If the state is lost, set Config.Join, Config.Token and Config.Replace to join again, " +
			"or call manager.Restore. To found a cluster, call manager.Init",
	}
}
