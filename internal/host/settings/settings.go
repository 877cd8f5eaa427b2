// Package settings stores, in a manager's state directory, the settings that must outlast the command that prepared the directory.
//
//	err := settings.Update(stateDir, settings.Values{settings.Advertise: "192.0.2.10:2377"})
//	stored, err := settings.Read(stateDir)
package settings

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"holdfast/errkind"
	"holdfast/internal/host/durable"
)

// The names of the settings. All but DetectedHost and ChosenPort are also the names of managerd's flags.
const (
	Advertise = "advertise-remote-api"
	Listen    = "listen-remote-api"
	Gossip    = "listen-gossip"
	Hostname  = "hostname"

	// DetectedHost is the IP address from which the machine reached its cluster, if that is not the address of the default route. It is
	// also the host of Advertise, once the machine is known to have had that address.
	DetectedHost = "detected-host"

	// ChosenPort is the port that an embedded manager has got when it asked for any free port.
	ChosenPort = "chosen-port"
)

// File is the name of the file in a state directory that has the settings.
const File = "settings.json"

// NoGossip is the value of Gossip for a manager that takes no part in gossip.
const NoGossip = "none"

// Values are settings by their names.
type Values map[string]string

// Path returns the path of the file with the settings of a state directory.
func Path(stateDir string) string { return filepath.Join(stateDir, File) }

// Read returns the settings of a state directory. It returns none if the directory has no such file, or cannot be entered, which opening
// the directory reports.
func Read(stateDir string) (Values, error) {
	path := Path(stateDir)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) {
		return Values{}, nil
	}
	var v Values
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &v)
		if _, wrongType := errors.AsType[*json.UnmarshalTypeError](err); wrongType || err == nil && v == nil {
			err = errors.New("it must be a JSON object whose values are strings")
		}
	}
	if err == nil {
		err = v.Check()
	}
	if err != nil {
		return nil, errkind.New(errkind.Invalid, "cannot read the settings in %s: %v", path, err).
			WithHint("correct the file, or remove it and pass this manager's addresses as flags")
	}
	return v, nil
}

// Update changes some settings of a state directory, and keeps the others. An empty value removes a setting.
func Update(stateDir string, changes Values) error {
	before, err := Read(stateDir)
	if err != nil {
		return err
	}
	after := maps.Clone(before)
	maps.Copy(after, changes)
	maps.DeleteFunc(after, func(_, value string) bool { return value == "" })
	if maps.Equal(before, after) {
		return nil
	}
	data, err := json.MarshalIndent(after, "", "  ")
	if err = errors.Join(err, after.Check()); err == nil {
		err = durable.WriteFile(Path(stateDir), append(data, '\n'))
	}
	if err != nil {
		return fmt.Errorf("cannot store the settings in %s: %w", Path(stateDir), err)
	}
	return nil
}

// Unknown returns the sorted names that this release does not know. They are no error, since a later release may have written them.
func (v Values) Unknown() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v)), func(name string) bool {
		return slices.Contains([]string{Advertise, Listen, Gossip, Hostname, DetectedHost, ChosenPort}, name)
	})
}

// Check fails if a value is not valid. The error begins with the name of the setting.
func (v Values) Check() error {
	for _, name := range []string{Advertise, Listen, Gossip} {
		value := v[name]
		if _, _, err := net.SplitHostPort(value); err != nil && value != "" && (name != Gossip || value != NoGossip) {
			return fmt.Errorf("%s: %q is not HOST:PORT", name, value)
		}
	}
	if host := v[DetectedHost]; host != "" {
		if _, err := netip.ParseAddr(host); err != nil {
			return fmt.Errorf("%s: %q is not an IP address", DetectedHost, host)
		}
	}
	return nil
}
