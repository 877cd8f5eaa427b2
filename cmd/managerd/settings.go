package main

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"holdfast/internal/cli/display"
	"holdfast/internal/host/settings"
	"holdfast/manager"
)

// useStored completes a configuration with the settings in its state directory. Flags and their variables take precedence.
func useStored(cfg *manager.Config, flags *pflag.FlagSet) error {
	stored, err := settings.Read(cfg.StateDir)
	if err != nil {
		return err
	}
	file := settings.Path(cfg.StateDir)
	if unknown := stored.Unknown(); len(unknown) > 0 {
		cfg.Logger.Warn("ignoring unknown settings", "file", file, "names", strings.Join(unknown, ","))
	}
	if name := stored[settings.Hostname]; name != "" && !flags.Changed(settings.Hostname) {
		cfg.Hostname = name
	}
	if addr := stored[settings.Gossip]; addr != "" && !flags.Changed(settings.Gossip) {
		cfg.Gossip = addr
		if addr == noGossip {
			cfg.Gossip = ""
		}
	}
	advertise := stored[settings.Advertise]
	if flags.Changed(settings.Advertise) {
		advertise = ""
	}
	listen := cmp.Or(stored[settings.Listen], listenFor(advertise))
	if listen != "" && !flags.Changed(settings.Listen) {
		cfg.Remote = listen
	}
	switch {
	case advertise == "" || advertise == cfg.Remote: // a manager advertises its listen address by default
	case sameListener(cfg.Remote, listen):
		cfg.Advertise = advertise
	default: // the stored address may not lead to this listener
		cfg.Logger.Warn("ignoring the stored advertised address, because --listen-remote-api has changed; pass --advertise-remote-api to keep it",
			"file", file, "stored", advertise, "listen", cfg.Remote)
	}
	return nil
}

// listenFor returns the listen address of a manager for which only an advertised address was chosen, or "" if there is none.
func listenFor(advertise string) string {
	host, port, err := net.SplitHostPort(advertise)
	switch {
	case err != nil:
		return ""
	case net.ParseIP(host).IsLoopback():
		return advertise
	}
	return ":" + port
}

// sameListener reports whether two listen addresses are equal, or are both all addresses of the machine with the same port.
func sameListener(a, b string) bool {
	normal := func(addr string) string {
		if host, port, err := net.SplitHostPort(addr); err == nil && net.ParseIP(host).IsUnspecified() {
			return ":" + port
		}
		return addr
	}
	return normal(a) == normal(b)
}

// storeAdvertised stores the address that was given to a command which does not listen itself. A stored listen address belongs to the
// earlier advertised address, so it is removed when that changes.
func storeAdvertised(stateDir, advertise string) error {
	if advertise == "" {
		return nil
	}
	stored, err := settings.Read(stateDir)
	if err == nil && stored[settings.Advertise] != advertise {
		err = settings.Update(stateDir, settings.Values{settings.Advertise: advertise, settings.Listen: ""})
	}
	if err != nil {
		return fmt.Errorf("the state directory is ready, but the address could not be stored, "+
			"so start the manager with --advertise-remote-api %s: %w", advertise, err)
	}
	return nil
}

// storeConfig stores the addresses and the hostname with which a manager has entered its cluster.
func storeConfig(cfg manager.Config, flags *pflag.FlagSet) error {
	values := settings.Values{settings.Listen: cfg.Remote, settings.Advertise: cfg.Advertise, settings.Hostname: cfg.Hostname}
	if flags.Changed(settings.Gossip) {
		values[settings.Gossip] = cmp.Or(cfg.Gossip, noGossip)
	}
	return settings.Update(cfg.StateDir, values)
}

// givenSettings returns the hostname and the listen addresses that the user has given to a command which does not listen itself. It fails
// if the manager could not start with them.
func (o *options) givenSettings(flags *pflag.FlagSet) (settings.Values, error) {
	if _, err := o.controlPath(); err != nil {
		return nil, err
	}

	given := settings.Values{settings.Hostname: o.hostname, settings.Listen: o.remote, settings.Gossip: cmp.Or(o.gossip, noGossip)}
	maps.DeleteFunc(given, func(name, _ string) bool { return !flags.Changed(name) })
	if err := given.Check(); err != nil {
		return nil, fmt.Errorf("--%w", err)
	}
	return given, nil
}

// controlFlag returns the shell words that repeat the given control socket, or nil. It is not stored, and only root can use the default.
func (o *options) controlFlag(flags *pflag.FlagSet) []string {
	if !flags.Changed(controlFlagName) {
		return nil
	}
	return []string{"--" + controlFlagName, display.ShellWord(o.control)}
}

// notStored returns a paragraph that names the given flags which configure only this process, or "" if there are none.
func notStored(flags *pflag.FlagSet) string {
	forLater := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(options).addFlags(forLater)
	needless := []string{
		settings.Advertise, settings.Listen, settings.Gossip, settings.Hostname,
		"state-dir", "join-addr", "join-token", "join-token-file", "replace",
	}
	var names []string
	flags.Visit(func(f *pflag.Flag) {
		if forLater.Lookup(f.Name) != nil && !slices.Contains(needless, f.Name) {
			names = append(names, "--"+f.Name)
		}
	})
	if len(names) == 0 {
		return ""
	}
	return "\nThese flags are not stored. To keep them, pass them at each start, or set them in /etc/default/holdfast:\n\n    " +
		strings.Join(names, " ") + "\n"
}
