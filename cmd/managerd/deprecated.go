package main

import (
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/errkind"
	"holdfast/internal/terminal/duration"
	"holdfast/manager"
)

// deprecatedFlags are the flags of earlier releases that start scripts may still pass.
type deprecatedFlags struct {
	readyTimeout  time.Duration
	releaseDriver string
}

// addFlags adds them as hidden flags. It avoids pflag's MarkDeprecated, whose warning would come before the ready line on stdout.
func (d *deprecatedFlags) addFlags(f *pflag.FlagSet) {
	duration.Var(f, &d.readyTimeout, "ready-timeout", 0, "deprecated: time in which the manager must have caught up; 0 for no limit")
	f.StringVar(&d.releaseDriver, "release-driver", "", "deprecated: releases are always stored in the cluster")
	f.Lookup("ready-timeout").Hidden = true
	f.Lookup("release-driver").Hidden = true
}

// apply adds the flags to a configuration, and warns of each one that is set.
func (d *deprecatedFlags) apply(cfg *manager.Config) error {
	switch d.releaseDriver {
	case "":
	case "object":
		cfg.Logger.Warn("--release-driver is deprecated: releases are always stored in the cluster")
	default: // the value is not shown, since a DSN may have a password
		return errkind.Field("--release-driver", "releases are now always stored in the cluster").
			WithHint(`save them with the old "ctl stack export > FILE", run "managerd migrate --releases FILE OLD NEW", ` +
				"and start without this flag and MANAGERD_RELEASE_DRIVER")
	}
	if d.readyTimeout != 0 {
		cfg.Logger.Warn("--ready-timeout is deprecated: limit the wait for the ready line in the program that starts managerd")
		cfg.ReadyTimeout = d.readyTimeout
	}
	return nil
}

// advice is the annotation of a flag that deprecate has marked.
const advice = "advice"

// deprecate hides flags that a command still accepts, and makes warnOfDeprecated print some advice for them.
func deprecate(f *pflag.FlagSet, text string, names ...string) {
	for _, name := range names {
		flag := f.Lookup(name)
		flag.Hidden, flag.Usage, flag.Annotations = true, "deprecated: "+text, map[string][]string{advice: {text}}
	}
}

// warnOfDeprecated prints a warning for each deprecated flag on the command line. Call it before the environment is read, since all
// commands share the same variables.
func warnOfDeprecated(cmd *cobra.Command) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		for _, text := range f.Annotations[advice] {
			cmd.PrintErrf("warning: --%s is deprecated for %s: %s\n", f.Name, cmd.CommandPath(), text)
		}
	})
}
