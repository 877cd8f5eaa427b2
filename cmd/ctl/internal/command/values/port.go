package values

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
)

// ParsePorts parses a published port in the short form, [PUBLISHED:]TARGET[/PROTOCOL], or in the long form,
// published=P,target=T,protocol=tcp|udp|sctp,mode=ingress|host. In the short form, both ports may be ranges of the same
// length, or only the published one a range.
func ParsePorts(s string) ([]*api.PortConfig, error) {
	if isLong(s) {
		p, err := parseLongPort(s)
		if err != nil {
			return nil, err
		}
		return []*api.PortConfig{p}, nil
	}
	ports, protocol, hasProtocol := strings.Cut(s, "/")
	if !hasProtocol {
		protocol = "tcp"
	}
	proto, err := parseProtocol(protocol)
	if err != nil {
		return nil, err
	}
	published, target, hasPublished := strings.Cut(ports, ":")
	if !hasPublished {
		published, target = "", ports
	}
	if strings.ContainsAny(target, ":]") {
		return nil, fmt.Errorf("%q: ports are published on all addresses of a node; omit the IP address", s)
	}
	to, err := parseRange(target)
	if err != nil {
		return nil, fmt.Errorf("%q: target %w", s, err)
	}
	from := make([]uint32, len(to)) // the cluster chooses a port for 0
	if hasPublished && published != "" && published != "0" {
		if from, err = parseRange(published); err != nil {
			return nil, fmt.Errorf("%q: published %w", s, err)
		}
	}
	if len(to) == 1 {
		to = slices.Repeat(to, len(from))
	}
	if len(from) != len(to) {
		return nil, fmt.Errorf("%q: the two port ranges differ in length", s)
	}
	var all []*api.PortConfig
	for i := range to {
		all = append(all, &api.PortConfig{Protocol: proto, TargetPort: to[i], PublishedPort: from[i]})
	}
	return all, nil
}

func parseLongPort(s string) (*api.PortConfig, error) {
	pairs, err := fields(s)
	if err != nil {
		return nil, err
	}
	p := &api.PortConfig{}
	for _, f := range pairs {
		switch f.Key {
		case "target":
			p.TargetPort, err = parsePort(f.Value)
		case "published":
			if f.Value != "0" {
				p.PublishedPort, err = parsePort(f.Value)
			}
		case "protocol":
			p.Protocol, err = parseProtocol(f.Value)
		case "mode":
			var n int
			n, err = ParseChoice(f.Value, "ingress", "host")
			p.PublishMode = api.PortConfig_PublishMode(n)
		case "name":
			p.Name = f.Value
		default:
			err = fmt.Errorf("%q is not one of published, target, protocol, mode, name", f.Key)
		}
		if err != nil {
			return nil, fmt.Errorf("%q: %w", s, err)
		}
	}
	if p.TargetPort == 0 {
		return nil, fmt.Errorf("%q has no target", s)
	}
	return p, nil
}

// ParsePortMatcher returns a function that reports whether a port is one of those in s, which has the syntax of
// ParsePorts. Without a published port, any published port matches.
func ParsePortMatcher(s string) (func(*api.PortConfig) bool, error) {
	wanted, err := ParsePorts(s)
	if err != nil {
		return nil, err
	}
	keys := map[PortKey]bool{}
	for _, w := range wanted {
		keys[KeyOfPort(w)] = true
	}
	return func(p *api.PortConfig) bool { return keys[KeyOfPort(p)] || keys[PortKey{p.Protocol, p.TargetPort, 0}] }, nil
}

// PortKey is what tells the ports of a service apart.
type PortKey struct {
	protocol          api.PortConfig_Protocol
	target, published uint32
}

// KeyOfPort returns the key of a port.
func KeyOfPort(p *api.PortConfig) PortKey { return PortKey{p.Protocol, p.TargetPort, p.PublishedPort} }

func parseProtocol(s string) (api.PortConfig_Protocol, error) {
	n, err := ParseChoice(strings.ToLower(s), "tcp", "udp", "sctp")
	return api.PortConfig_Protocol(n), err
}

func parsePort(s string) (uint32, error) {
	const decimal, bits = 10, 16
	n, err := strconv.ParseUint(s, decimal, bits)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%q is not a port", s)
	}
	return uint32(n), nil
}

// parseRange parses PORT or FIRST-LAST.
func parseRange(s string) ([]uint32, error) {
	a, b, isRange := strings.Cut(s, "-")
	first, err := parsePort(a)
	if err != nil {
		return nil, err
	}
	last := first
	if isRange {
		if last, err = parsePort(b); err != nil {
			return nil, err
		}
	}
	if last < first {
		return nil, fmt.Errorf("%q is not a range: its end is lower than its start", s)
	}
	var all []uint32
	for p := first; p <= last; p++ {
		all = append(all, p)
	}
	return all, nil
}
