package values

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/docker/go-units"

	"holdfast/api"
	"holdfast/internal/host/textfile"
)

// ReadEnvFiles returns the variables in some files, in their order. See ParseEnvFile.
func ReadEnvFiles(names []string, lookup func(string) (string, bool)) (all []string, _ error) {
	for _, name := range names {
		text, err := textfile.Read(name)
		if err != nil {
			return nil, fmt.Errorf("cannot read the variables: %w", err)
		}
		list, err := ParseEnvFile(text, lookup)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		all = append(all, list...)
	}
	return all, nil
}

// ParseEnvFile parses lines of KEY=VALUE, and comments that begin with #. Quotes are part of a value. KEY alone gets its value
// from lookup, and is left out if it has none there. Errors do not quote a line, since it may hold a password.
func ParseEnvFile(text string, lookup func(string) (string, bool)) ([]string, error) {
	var env []string
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimLeftFunc(line, unicode.IsSpace)
		if line == "" || line[0] == '#' {
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		if key == "" || strings.ContainsAny(key, " \t") || !utf8.ValidString(line) {
			return nil, fmt.Errorf("line %d must be KEY or KEY=VALUE, encoded in UTF-8", i+1)
		}
		if !ok {
			value, ok = lookup(key)
		}
		if ok {
			env = append(env, key+"="+value)
		}
	}
	return env, nil
}

// SplitHost splits HOST:IP or HOST=IP. The address may be in brackets, or missing.
func SplitHost(s string) (host, ip string) {
	at := strings.IndexAny(s, ":=")
	if at < 0 {
		return s, ""
	}
	return s[:at], strings.Trim(s[at+1:], "[]")
}

// ParseHost parses HOST:IP or HOST=IP, and returns it as a line of /etc/hosts.
func ParseHost(s string) (string, error) {
	host, ip := SplitHost(s)
	if _, err := netip.ParseAddr(ip); host == "" || err != nil && ip != "host-gateway" {
		return "", fmt.Errorf("%q is not HOST:IP", s)
	}
	return ip + " " + host, nil
}

// ParseIP returns an IP address in its usual form.
func ParseIP(s string) (string, error) {
	ip, err := netip.ParseAddr(strings.TrimSpace(s))
	if err != nil {
		return "", fmt.Errorf("%q is not an IP address", s)
	}
	return ip.String(), nil
}

// ParseUlimit parses NAME=SOFT[:HARD].
func ParseUlimit(s string) (*api.ContainerSpec_Ulimit, error) {
	u, err := units.ParseUlimit(s)
	if number, ok := errors.AsType[*strconv.NumError](err); ok {
		err = fmt.Errorf("%q is not a 64-bit integer", number.Num)
	}
	if err != nil {
		return nil, fmt.Errorf("%q is not a limit such as nofile=1024:2048: %w", s, err)
	}
	return &api.ContainerSpec_Ulimit{Name: u.Name, Soft: u.Soft, Hard: u.Hard}, nil
}

// ParseGenericResource parses KIND=NUMBER.
func ParseGenericResource(s string) (*api.GenericResource, error) {
	kind, number, _ := strings.Cut(s, "=")
	n, err := strconv.ParseInt(number, 10, 64)
	if kind == "" || err != nil || n < 0 {
		return nil, fmt.Errorf("%q is not KIND=NUMBER", s)
	}
	return &api.GenericResource{Resource: &api.GenericResource_DiscreteResourceSpec{
		DiscreteResourceSpec: &api.DiscreteGenericResource{Kind: kind, Value: n},
	}}, nil
}

// ParseCredentialSpec parses file://NAME, registry://NAME or config://NAME. It returns nil for "".
func ParseCredentialSpec(s string) (*api.Privileges_CredentialSpec, error) {
	spec := &api.Privileges_CredentialSpec{}
	scheme, name, _ := strings.Cut(s, "://")
	switch scheme {
	case "file":
		spec.Source = &api.Privileges_CredentialSpec_File{File: name}
	case "registry":
		spec.Source = &api.Privileges_CredentialSpec_Registry{Registry: name}
	case "config":
		spec.Source = &api.Privileges_CredentialSpec_Config{Config: name}
	}
	switch {
	case s == "":
		return nil, nil
	case spec.Source == nil || name == "":
		return nil, fmt.Errorf("%q is not file://NAME, registry://NAME or config://NAME", s)
	}
	return spec, nil
}
