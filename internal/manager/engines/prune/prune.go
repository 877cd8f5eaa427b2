// Package prune decides which images of a node can go, and removes them.
//
//	policy, err := prune.NewPolicy(tx, rule, "")
//	survey, err := policy.Survey(ctx, engine, sharing)
//	survey.Describe(result)                           // what would be removed
//	err = survey.Remove(ctx, confirmed, read, result) // in a later call, after a new survey
//
// Whatever is not known counts in favor of an image. The engines have two stores for images, which know different things: see image.go.
package prune

import (
	"context"
	"net/url"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store"
)

// Engine is the engine of one node.
type Engine interface {
	// Ask makes a request without a body, and decodes the answer unless that is nil.
	Ask(ctx context.Context, method, path string, query url.Values, answer any) error
	// ListFiles calls found for each file in a directory of the node.
	ListFiles(ctx context.Context, dir string, found func(name string, written time.Time)) error
	// Warn tells the user about something that does not end the operation.
	Warn(text string)
}

// Policy is a rule, together with what the cluster needed at one revision. Several goroutines may use it.
type Policy struct {
	olderThan   time.Duration
	localImages bool
	needs       *needs
	revision    uint64
}

// NewPolicy returns the policy for a state of the cluster. It also spares relayImage, which may be empty.
func NewPolicy(tx store.ReadTx, rule holdfast.PruneRule, relayImage string) (*Policy, error) {
	olderThan, err := types.DurationFromProto(rule.OlderThan)
	if err != nil || olderThan < 0 {
		return nil, errkind.Field("rule.older_than", "must be a duration that is not negative")
	}

	n, err := needsSince(tx, 0)
	if err != nil {
		return nil, err
	}
	n.add(relayImage)
	return &Policy{olderThan: olderThan, localImages: rule.LocalImages, needs: n, revision: tx.Revision()}, nil
}

// verdict says why an image stays, in words for the user.
type verdict string

const (
	selected  verdict = "" // it does not stay
	inUse     verdict = "a container uses it"
	needed    verdict = "a service or a rollback needs it"
	isBase    verdict = "an image that stays was built on it"
	isRecent  verdict = "it was pulled or tagged too recently"
	isUndated verdict = "it is not known when it came to the node"
	isLocal   verdict = "it is not known to come from a registry"
	isRenamed verdict = "it has got another name"
)

// judge decides about an image by itself, at a time of its node's clock.
func (p *Policy) judge(i *image, now time.Time) verdict {
	switch arrival := i.arrival(); {
	case i.hasContainer:
		return inUse
	case p.needs.has(i):
		return needed
	case arrival.IsZero():
		return isUndated
	case now.Sub(arrival) < p.olderThan:
		return isRecent
	case i.isLocal() && !p.localImages:
		return isLocal
	}
	return selected
}
