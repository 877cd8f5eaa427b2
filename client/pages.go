package client

import (
	"context"
	"fmt"
	"iter"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// pageSize is how many objects a list requests at once.
const pageSize = 1000

// historyPage is how many versions a history requests at once. It is smaller because each
// version holds a whole object.
const historyPage = 100

// Page is one page of a list.
type Page[T any] struct {
	Items    []T
	Continue string // token for the next page; empty after the last
}

// Pages iterates over all items of a paged list. list returns the page for a token. All pages show
// the same revision. If that revision is compacted in the meantime, the list starts again, once,
// at the current revision, and leaves out the items that were already returned, by their key.
func Pages[T any](
	ctx context.Context, key func(T) string, list func(ctx context.Context, token string) (Page[T], error),
) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		given := make(map[string]bool)
		for token, restarted := "", false; ; {
			page, err := list(ctx, token)
			if token != "" && !restarted && errkind.Is(err, errkind.OutOfRange) {
				token, restarted = "", true
				continue
			}
			if err != nil {
				yield(none, err)
				return
			}
			for _, item := range page.Items {
				k := key(item)
				if given[k] {
					continue
				}
				given[k] = true
				if !yield(item, nil) {
					return
				}
			}
			if page.Continue == "" {
				return
			}
			token = page.Continue
		}
	}
}

// Collect returns all items of a sequence, or its error.
func Collect[T any](seq iter.Seq2[T, error]) ([]T, error) {
	var all []T
	for item, err := range seq {
		if err != nil {
			return nil, err
		}
		all = append(all, item)
	}
	return all, nil
}

// Nodes iterates over the nodes that match the filters. f may be nil.
func (c *Client) Nodes(ctx context.Context, f *api.ListNodesRequest_Filters) iter.Seq2[*api.Node, error] {
	return Pages(ctx, (*api.Node).GetID, func(ctx context.Context, token string) (Page[*api.Node], error) {
		r, err := c.Control().ListNodes(ctx, &api.ListNodesRequest{Filters: f, Limit: pageSize, Continue: token})
		return Page[*api.Node]{r.GetNodes(), r.GetContinue()}, err
	})
}

// Services iterates over the services that match the filters. f may be nil.
func (c *Client) Services(ctx context.Context, f *api.ListServicesRequest_Filters) iter.Seq2[*api.Service, error] {
	return Pages(ctx, (*api.Service).GetID, func(ctx context.Context, token string) (Page[*api.Service], error) {
		r, err := c.Control().ListServices(ctx, &api.ListServicesRequest{Filters: f, Limit: pageSize, Continue: token})
		return Page[*api.Service]{r.GetServices(), r.GetContinue()}, err
	})
}

// Tasks iterates over the tasks that match the filters. f may be nil.
func (c *Client) Tasks(ctx context.Context, f *api.ListTasksRequest_Filters) iter.Seq2[*api.Task, error] {
	return Pages(ctx, (*api.Task).GetID, func(ctx context.Context, token string) (Page[*api.Task], error) {
		r, err := c.Control().ListTasks(ctx, &api.ListTasksRequest{Filters: f, Limit: pageSize, Continue: token})
		return Page[*api.Task]{r.GetTasks(), r.GetContinue()}, err
	})
}

// Networks iterates over the networks that match the filters. f may be nil.
func (c *Client) Networks(ctx context.Context, f *api.ListNetworksRequest_Filters) iter.Seq2[*api.Network, error] {
	return Pages(ctx, (*api.Network).GetID, func(ctx context.Context, token string) (Page[*api.Network], error) {
		r, err := c.Control().ListNetworks(ctx, &api.ListNetworksRequest{Filters: f, Limit: pageSize, Continue: token})
		return Page[*api.Network]{r.GetNetworks(), r.GetContinue()}, err
	})
}

// Clusters iterates over the clusters that match the filters. f may be nil.
func (c *Client) Clusters(ctx context.Context, f *api.ListClustersRequest_Filters) iter.Seq2[*api.Cluster, error] {
	return Pages(ctx, (*api.Cluster).GetID, func(ctx context.Context, token string) (Page[*api.Cluster], error) {
		r, err := c.Control().ListClusters(ctx, &api.ListClustersRequest{Filters: f, Limit: pageSize, Continue: token})
		return Page[*api.Cluster]{r.GetClusters(), r.GetContinue()}, err
	})
}

// Secrets iterates over the secrets that match the filters. f may be nil.
func (c *Client) Secrets(ctx context.Context, f *api.ListSecretsRequest_Filters) iter.Seq2[*api.Secret, error] {
	return Pages(ctx, (*api.Secret).GetID, func(ctx context.Context, token string) (Page[*api.Secret], error) {
		r, err := c.Control().ListSecrets(ctx, &api.ListSecretsRequest{Filters: f, Limit: pageSize, Continue: token})
		return Page[*api.Secret]{r.GetSecrets(), r.GetContinue()}, err
	})
}

// Configs iterates over the configs that match the filters. f may be nil.
func (c *Client) Configs(ctx context.Context, f *api.ListConfigsRequest_Filters) iter.Seq2[*api.Config, error] {
	return Pages(ctx, (*api.Config).GetID, func(ctx context.Context, token string) (Page[*api.Config], error) {
		r, err := c.Control().ListConfigs(ctx, &api.ListConfigsRequest{Filters: f, Limit: pageSize, Continue: token})
		return Page[*api.Config]{r.GetConfigs(), r.GetContinue()}, err
	})
}

// List iterates over the objects of one kind that match the selector.
func (c *Client) List(
	ctx context.Context, kind holdfast.Kind, selector holdfast.Selector,
) iter.Seq2[*holdfast.Object, error] {
	return c.Find(ctx, &holdfast.ListRequest{Kind: kind, Selector: selector})
}

// Find iterates over the objects that match the request, in the order it asks for. Find sets
// the Limit and the Continue token of the request itself.
func (c *Client) Find(ctx context.Context, r *holdfast.ListRequest) iter.Seq2[*holdfast.Object, error] {
	return Pages(ctx, objectID, func(ctx context.Context, token string) (Page[*holdfast.Object], error) {
		page := r.Copy()
		page.Limit, page.Continue, page.SkipCount = pageSize, token, true
		r, err := c.Objects().List(ctx, page)
		return Page[*holdfast.Object]{r.GetObjects(), r.GetContinue()}, err
	})
}

// History iterates over the versions of an object, in the order that the request asks for.
// History sets the Limit and the Continue token of the request itself.
func (c *Client) History(ctx context.Context, r *holdfast.HistoryRequest) iter.Seq2[*holdfast.Version, error] {
	// Several objects may have had the same name, and one transaction may have changed them all.
	key := func(v *holdfast.Version) string { return fmt.Sprintf("%d/%s", v.Revision, objectID(v.Object)) }
	return Pages(ctx, key, func(ctx context.Context, token string) (Page[*holdfast.Version], error) {
		page := r.Copy()
		page.Limit, page.Continue = historyPage, token
		r, err := c.Objects().History(ctx, page)
		return Page[*holdfast.Version]{r.GetVersions(), r.GetContinue()}, err
	})
}

// Diff compares two revisions and returns all pages as one response. It sets the Limit and the
// Continue token of the request itself.
func (c *Client) Diff(ctx context.Context, r *holdfast.DiffRequest) (*holdfast.DiffResponse, error) {
	page, all := r.Copy(), &holdfast.DiffResponse{}
	page.Limit, page.Continue = pageSize, ""
	for {
		r, err := c.Objects().Diff(ctx, page)
		if err != nil {
			return nil, err
		}
		all.From, all.To, all.Specs, all.Unknown = r.From, r.To, r.Specs, r.Unknown
		all.Objects = append(all.Objects, r.Objects...)
		if r.Continue == "" {
			return all, nil
		}
		page.Continue = r.Continue
	}
}

// objectID returns the ID of the object inside o.
func objectID(o *holdfast.Object) string {
	if v := o.Value(); v != nil {
		return v.GetID()
	}
	return ""
}

// kindOf returns the kind of the object inside o. The numbers of the kinds are the field numbers of Object.
func kindOf(o *holdfast.Object) holdfast.Kind { return holdfast.Kind(o.ValueField()) }
