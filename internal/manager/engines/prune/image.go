package prune

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
)

const idPrefix = "sha256:"

// image is an image as an engine describes it, and what a survey has found out about it.
type image struct {
	ID, Parent            string
	RepoTags, RepoDigests []string
	Size                  int64
	RootFS                struct{ Layers []string }
	Metadata              struct{ LastTagTime time.Time }
	Identity              struct{ Pull []struct{} } // since API 1.53

	onDisk       int64     // the size in the engine's list, which in containerd's store can be more than Size
	inContainerd bool      // it is in containerd's store, and not in the classic one
	written      time.Time // when the classic store wrote its file, if that is known
	hasContainer bool
	verdict      verdict
}

func inspect(ctx context.Context, e Engine, id string) (*image, error) {
	i := &image{}
	return i, e.Ask(ctx, http.MethodGet, "/images/"+id+"/json", nil, i)
}

// names returns the tags, and then the digests.
func (i *image) names() []string {
	if i.inContainerd { // it has the real digests among the tags, and makes up one more for each tag
		return i.RepoTags
	}
	return slices.Concat(i.RepoTags, i.RepoDigests)
}

// arrival returns when the image came to its node, or was tagged there later. It is zero if that is not known.
//
// The date of an image's creation says nothing about this. containerd's store sets LastTagTime however an image comes. The classic store
// does so only for docker tag, and for an import or a build with a tag. It has no time for a pull or a load, but that of the image's file.
func (i *image) arrival() time.Time {
	tagged := i.Metadata.LastTagTime
	if tagged.Unix() > 0 && tagged.After(i.written) { // engines send the year 1 or 1970 for none
		return tagged
	}
	return i.written
}

// isLocal reports whether nothing shows that a registry has had the image.
//
// The classic store has digests only after a pull or a push. In containerd's store, the evidence is a record of the pull, or a
// name that is itself a digest, which docker tag refuses. Services pull by digest unless their images were not resolved.
func (i *image) isLocal() bool {
	if !i.inContainerd {
		return len(i.RepoDigests) == 0
	}
	hasDigestAsName := slices.ContainsFunc(i.RepoTags, func(name string) bool { return strings.Contains(name, "@") })
	return !hasDigestAsName && len(i.Identity.Pull) == 0
}

func (i *image) describe() *holdfast.NodeImage {
	described := &holdfast.NodeImage{ID: i.ID, Names: i.names(), Bytes: i.onDisk, Local: i.isLocal()}
	if arrival := i.arrival(); !arrival.IsZero() {
		described.ArrivedAt, _ = types.TimestampProto(arrival) // nil for a year that it cannot hold
	}
	return described
}
