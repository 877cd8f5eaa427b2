package dockerapi

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/moby/api/types/network"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/convert"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/orchestration/specwarn"
	"holdfast/internal/model/selector"
)

const (
	swarmScope = "swarm"
	// sincePatterns is the first version in which the filter by name takes regular expressions.
	sincePatterns convert.Version = 52
	// sinceAddressUse is the first version in which a network has a status.
	sinceAddressUse convert.Version = 52
)

// engineNetwork is a network as the engine shows it, with whatever fields its version has.
type engineNetwork = map[string]any

func (s *Server) listNetworks(ctx context.Context, q *request) error {
	f, err := q.filters("name", "id", "label", "driver", "scope", "type", "dangling")
	if err != nil {
		return err
	}
	matches, err := s.networkFilter(ctx, q, f)
	if err != nil {
		return err
	}
	all := []any{}
	for n, err := range s.client.Networks(ctx, nil) {
		if err != nil {
			return err
		}
		// host and bridge stand for the networks of each engine. They are listed only for those who ask for them, and get none from an engine.
		listed := f.Allows("type", "custom")
		if rules.IsPredefined(n) {
			listed = q.engine == nil && slices.Contains(f["type"], "builtin")
		}
		if shown := convert.Network(n); listed && matches(&shown.Network) {
			all = append(all, shown)
		}
	}
	var local []engineNetwork
	if f.Matches("scope", func(scope string) bool { return scope != swarmScope }) {
		if _, err := q.ask(ctx, "/networks", &local); err != nil && translate(err).status == http.StatusBadRequest { // else the cluster's are all that there is
			return err
		}
	}
	for _, n := range local {
		if n["Scope"] != swarmScope {
			all = append(all, n)
		}
	}
	return q.reply(http.StatusOK, all)
}

// networkFilter returns a test for all filters but the type.
func (s *Server) networkFilter(ctx context.Context, q *request, f selector.Filters) (func(*network.Network) bool, error) {
	used := map[string]bool{}
	for i, text := range f["dangling"] {
		dangling, err := strconv.ParseBool(text)
		if err != nil || i > 0 {
			return nil, failure(http.StatusBadRequest, "invalid filter 'dangling': must be either true or false")
		}
		f["dangling"][i] = strconv.FormatBool(dangling)
		for o, err := range s.client.Services(ctx, nil) {
			if err != nil {
				return nil, err
			}
			for _, a := range slices.Concat(o.Spec.Task.Networks, o.Spec.Networks) {
				used[a.GetTarget()] = true
			}
			for _, vip := range o.Endpoint.GetVirtualIPs() {
				used[vip.GetNetworkID()] = true
			}
		}
	}
	var patterns []*regexp.Regexp
	for _, name := range f["name"] {
		if p, err := regexp.Compile(name); err == nil && q.version >= sincePatterns {
			patterns = append(patterns, p)
		}
	}
	return func(n *network.Network) bool {
		named := f.Allows("name", n.Name) || slices.ContainsFunc(patterns, func(p *regexp.Regexp) bool { return p.MatchString(n.Name) })
		return named && f.HasLabels(n.Labels) && f.Allows("driver", n.Driver) && f.Allows("scope", swarmScope) &&
			f.Allows("dangling", strconv.FormatBool(!used[n.ID])) && f.Matches("id", func(id string) bool { return strings.HasPrefix(n.ID, id) })
	}, nil
}

// findNetwork returns the cluster's network that a request names, or nil if the engine is to answer.
func (s *Server) findNetwork(ctx context.Context, q *request) (*api.Network, error) {
	scope := q.query.Get("scope")
	n, err := resolve[*api.Network](ctx, s, q.name)
	if scope != "" && scope != swarmScope {
		n, err = nil, errcode.NotFound.New().On("network", q.name)
	}
	if q.engine == nil || scope == swarmScope {
		return n, err
	}
	// The whole name of a local network comes before the beginning of an ID.
	if errkind.Is(err, errkind.NotFound) || n.GetID() != q.name && q.isLocal(ctx, q.name) {
		return nil, nil
	}
	return n, err
}

// isLocal reports whether the engine has a network of its own with a name.
func (q *request) isLocal(ctx context.Context, name string) bool {
	var n engineNetwork
	_, err := q.ask(ctx, "/networks/"+name, &n)
	return err == nil && n["Name"] == name && n["Scope"] != swarmScope
}

func (s *Server) inspectNetwork(ctx context.Context, q *request) error {
	n, err := s.findNetwork(ctx, q)
	if err != nil {
		return err
	}
	if n == nil {
		return s.passOn(ctx, q)
	}
	shown := convert.Network(n)
	if q.version >= sinceAddressUse {
		if shown.Status, err = s.addressUse(ctx, &shown.Network); err != nil {
			return err
		}
	}
	var inUse engineNetwork // has the containers
	if _, err := q.ask(ctx, "/networks/"+n.ID, &inUse); err != nil || inUse == nil {
		return q.reply(http.StatusOK, shown)
	}
	if shown.Status != nil {
		inUse["Status"] = shown.Status
	}
	return q.reply(http.StatusOK, inUse)
}

// addressUse returns the status of a network. The managers count for a whole network, so it lists a subnet only if that is the only one.
func (s *Server) addressUse(ctx context.Context, n *network.Network) (*network.Status, error) {
	r, err := s.client.Cluster().Status(ctx, &holdfast.StatusRequest{})
	if err != nil {
		return nil, err
	}
	const ends = 2 // Docker counts the first and the last address as used
	status := &network.Status{}
	for _, use := range r.Networks {
		if use.ID == n.ID && len(n.IPAM.Config) == 1 {
			status.IPAM.Subnets = network.SubnetStatuses{
				n.IPAM.Config[0].Subnet: {IPsInUse: use.Used + ends, DynamicIPsAvailable: use.Total - min(use.Used, use.Total)},
			}
		}
	}
	return status, nil
}

func (s *Server) createNetwork(ctx context.Context, q *request) error {
	var in network.CreateRequest
	if err := q.decode(&in); err != nil {
		return err
	}
	exists := failure(http.StatusConflict, "network with name %s already exists", in.Name)
	for _, err := range s.client.Networks(ctx, &api.ListNetworksRequest_Filters{Names: []string{in.Name}}) {
		if err != nil {
			return err
		}
		return exists
	}
	switch ours := !in.ConfigOnly && (in.Driver == "overlay" || in.Scope == swarmScope); {
	case !ours && q.engine == nil:
		return failure(http.StatusNotFound,
			"this Holdfast manager manages only swarm-scoped networks: use --driver overlay or --scope swarm, "+
				"or start it with --docker-engine")
	case !ours:
		return s.passOn(ctx, q)
	case q.isLocal(ctx, in.Name):
		return exists
	}
	spec, err := convert.NetworkSpec(&in)
	if err != nil {
		return err
	}
	o := &api.Network{Spec: *spec}
	if err := s.create(ctx, o); err != nil {
		return err
	}
	return q.reply(http.StatusCreated, network.CreateResponse{ID: o.ID, Warning: strings.Join(specwarn.Network(spec), "; ")})
}

func (s *Server) removeNetwork(ctx context.Context, q *request) error {
	n, err := s.findNetwork(ctx, q)
	if err != nil {
		return err
	}
	if n == nil {
		return s.passOn(ctx, q)
	}
	_, err = s.client.Control().RemoveNetwork(ctx, &api.RemoveNetworkRequest{NetworkID: n.ID})
	return q.done(http.StatusNoContent, err)
}
