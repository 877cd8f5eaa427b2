// Package contexts stores the clusters that ctl can call on other machines, each under a name.
//
//	f := contexts.Of(env.Lookup)
//	err := f.Save(contexts.Context{Name: "prod", Addrs: []string{"10.0.0.1:2377"}, Certificate: pem})
//	c, err := f.Load("prod")
package contexts

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"holdfast/errkind"
	"holdfast/internal/host/durable"
)

// Local is the name of this machine's own cluster, which is always there.
const Local = "default"

const (
	extension   = ".json"
	currentFile = "current"
	noun        = "context"
)

// Context is a cluster on other machines.
type Context struct {
	Name        string   `json:"name"`
	Addrs       []string `json:"addrs"`       // HOST:PORT of managers
	Certificate string   `json:"certificate"` // from ctl cluster client-cert
}

// Folder is where contexts are stored. Only the user can read it, since certificates have their keys.
type Folder string

// Of returns the user's folder, $XDG_CONFIG_HOME/holdfast/contexts or ~/.config/holdfast/contexts. lookup returns an
// environment variable.
func Of(lookup func(name string) (string, bool)) Folder {
	config, ok := lookup("XDG_CONFIG_HOME")
	if !ok || config == "" {
		home, _ := lookup("HOME")
		profile, _ := lookup("USERPROFILE") // on Windows
		home = cmp.Or(home, profile)
		if home == "" {
			return ""
		}
		config = filepath.Join(home, ".config")
	}
	return Folder(filepath.Join(config, "holdfast", "contexts"))
}

func (f Folder) path(name string) (string, error) {
	switch {
	case f == "":
		return "", errkind.New(errkind.Invalid, "cannot locate the directory for contexts: neither HOME nor XDG_CONFIG_HOME is set")
	case name == Local || !regexp.MustCompile(`^[\pL\pN][\pL\pM\pN_.-]{0,62}$`).MatchString(name):
		return "", errkind.New(errkind.Invalid, "%q is not a valid context name", name).
			WithHint("use up to 63 letters, digits, '-', '_' and '.', starting with a letter or digit; "+
				"the name %q is reserved for the cluster on this machine", Local)
	}
	return filepath.Join(string(f), name+extension), nil
}

// Load returns the context with a name.
func (f Folder) Load(name string) (Context, error) {
	var c Context
	path, err := f.path(name)
	if err != nil {
		return c, err
	}
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return c, errkind.New(errkind.NotFound, "not found").On(noun, name).WithHint("to list the contexts: ctl context ls")
	}
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	if err != nil {
		return c, errkind.New(errkind.Invalid, "cannot read %s: %v", path, err).On(noun, name)
	}
	return c, nil
}

// Find is like Load, but also knows the context Local, which has no addresses.
func (f Folder) Find(name string) (Context, error) {
	if name == Local {
		return Context{Name: Local}, nil
	}
	return f.Load(name)
}

// List returns all contexts, by name.
func (f Folder) List() ([]Context, error) {
	entries, err := os.ReadDir(string(f))
	if f == "" || errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list the contexts: %w", err)
	}
	var all []Context
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), extension)
		if !ok {
			continue
		}
		c, err := f.Load(name)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

// Save stores a context. It does not replace another one with the same name, which may have the only copy of its key.
func (f Folder) Save(c Context) error {
	path, err := f.path(c.Name)
	if err != nil {
		return err
	}

	old, err := f.Load(c.Name)
	isSame := err == nil && slices.Equal(old.Addrs, c.Addrs) && old.Certificate == c.Certificate
	if !isSame && !errkind.Is(err, errkind.NotFound) {
		return errkind.New(errkind.Exists, "already exists").On(noun, c.Name).
			WithHint("choose another name, or remove that context first: ctl context rm %s", c.Name)
	}

	data, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	return f.write(path, append(data, '\n'))
}

// Remove removes a context. If it was the current one, that is this machine's cluster again.
func (f Folder) Remove(name string) error {
	if _, err := f.Load(name); errkind.Is(err, errkind.NotFound) {
		return err
	}
	path, err := f.path(name)
	if err != nil {
		return err
	}
	if current, err := f.Current(); err != nil || current == name {
		if err := errors.Join(err, f.Use(Local)); err != nil {
			return err
		}
	}
	if err := os.Remove(path); err != nil {
		return fmt.Errorf("cannot remove the context %s: %w", name, err)
	}
	return nil
}

// Current returns the name of the context that is used unless another one is named.
func (f Folder) Current() (string, error) {
	data, err := os.ReadFile(filepath.Join(string(f), currentFile))
	if f == "" || errors.Is(err, fs.ErrNotExist) {
		return Local, nil
	}
	if err != nil {
		return "", fmt.Errorf("cannot read the name of the current context: %w", err)
	}
	return strings.TrimSpace(string(data)), nil
}

// Use makes a context the current one.
func (f Folder) Use(name string) error {
	if _, err := f.Find(name); err != nil {
		return err
	}
	return f.write(filepath.Join(string(f), currentFile), []byte(name+"\n"))
}

// write replaces a file at once.
func (f Folder) write(path string, data []byte) error {
	if err := os.MkdirAll(string(f), 0o700); err != nil {
		return fmt.Errorf("cannot create the directory for contexts: %w", err)
	}
	if err := durable.WriteFile(path, data); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return nil
}
