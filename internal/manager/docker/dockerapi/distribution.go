package dockerapi

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"github.com/moby/moby/api/types/registry"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/kinds"
)

// inspectImage lets the engine look an image up in its registry, by which docker pins the digest. If that fails, docker deploys the tag
// alone and succeeds, so a deployer needs it as much as an admin.
//
// A deployer has no other access to the engine, so its request is not passed on. The engine gets a new one, with the checked image and
// the caller's own credentials. The credentials that a service has are never used.
func (s *Server) inspectImage(ctx context.Context, q *request) error {
	image, isLookup := strings.CutSuffix(q.name, "/json")
	stacks := q.caller.Scope().GetStacks()
	if !isLookup || len(stacks) == 0 {
		return s.passOn(ctx, q)
	}
	if err := q.state.check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	services, err := s.servicesOf(ctx, stacks)
	if err != nil {
		return err
	}
	if err := rights.Of(call.WithCaller(ctx, q.caller)).CheckImage(image, services); err != nil {
		s.auditRefusal(q, err)
		return err
	}
	if s.engine == nil {
		return errNoEngine()
	}
	header := http.Header{}
	if auth, _ := credentials(q.Header.Get(registry.AuthHeader)); auth != "" {
		header.Set(registry.AuthHeader, auth)
	}
	reply, err := s.engine.get(ctx, q.version, url.URL{Path: "/distribution/" + image + "/json"}, header)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	var found json.RawMessage
	if err := json.NewDecoder(reply.Body).Decode(&found); err != nil {
		return s.engine.unreachable(err)
	}
	return q.reply(http.StatusOK, found)
}

// servicesOf returns the services of some stacks.
func (s *Server) servicesOf(ctx context.Context, stacks []string) (all []*api.Service, _ error) {
	for _, stack := range stacks {
		ofStack := &api.ListServicesRequest_Filters{Labels: map[string]string{kinds.StackLabel: stack}}
		services, err := client.Collect(s.client.Services(ctx, ofStack))
		if err != nil {
			return nil, err
		}
		all = append(all, services...)
	}
	return all, nil
}
