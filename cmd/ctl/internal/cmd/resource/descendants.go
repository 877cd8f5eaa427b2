package resource

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/model/kinds"
)

const (
	// A selector is limited to 64 values in a set, and to 4 KiB.
	maxOwnersInSelector = 64
	maxBytesOfOwners    = 3 << 10

	// concurrentLists is the number of lists that a wide level of a tree has under way, so that their round trips do not add up.
	concurrentLists = 16
)

// findDescendants returns the descendants of some resources, each once. It reads them level by level, through the index of owners.
// Unless enough is 0, it may stop once it has that many.
func findDescendants(ctx context.Context, c *client.Client, roots []*api.Resource, enough int) (all []*api.Resource, _ error) {
	isAsked := map[string]bool{} // a root may be a descendant of another one
	for level := roots; len(level) > 0 && (enough == 0 || len(all) < enough); {
		var owners []string
		for _, r := range level {
			if key := kinds.OwnerKey(r); !isAsked[key] {
				isAsked[key] = true
				owners = append(owners, key)
			}
		}

		var err error
		if level, err = findChildren(ctx, c, owners, enough); err != nil {
			return nil, err
		}
		all = append(all, level...)
	}
	return all, nil
}

func findChildren(ctx context.Context, c *client.Client, owners []string, enough int) ([]*api.Resource, error) {
	selectors := selectorsOfChildren(owners)
	found := make([][]*api.Resource, len(selectors))

	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentLists)
	for i, where := range selectors {
		group.Go(func() (err error) {
			found[i], err = selection{where: where, enough: enough}.find(ctx, c)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return slices.Concat(found...), nil
}

// selectorsOfChildren returns selectors that together match the children of the owners.
func selectorsOfChildren(owners []string) (all []string) {
	for len(owners) > 0 {
		var set []string
		for size := 0; len(owners) > 0 && len(set) < maxOwnersInSelector && size < maxBytesOfOwners; owners = owners[1:] {
			set = append(set, strconv.Quote(owners[0]))
			size += len(owners[0]) + len(`"", `)
		}
		all = append(all, "."+kinds.FieldOwner+" in ("+strings.Join(set, ",")+")")
	}
	return all
}
