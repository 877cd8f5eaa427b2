// Package ownership has the rules for the owners and finalizers of resources.
//
//	err := ownership.Check(tx, old, r)   // before a client's write
//	left, err := ownership.Delete(tx, r) // removes or marks it
//	err := ownership.Finish(tx, r)       // on the leader, for a marked resource
//
// A resource that has children or finalizers is not removed by a deletion, but gets a mark: DeletedAt. The leader then deletes its
// children in the same way, and removes it once it has neither. The rules keep these facts true at every revision:
//
//   - Every owner exists. A chain of owners has no cycle, and at most MaxChain resources.
//   - Nothing joins or leaves the tree below a marked resource, except by its removal.
//   - A marked resource gets no new finalizers. While it has children, it has the finalizer kinds.ChildrenFinalizer.
//   - A resource that expires has neither children nor finalizers, so expiry can remove it without these rules.
//
// Errors name no resource but the written one and its owner, because the caller may not be allowed to see any other.
package ownership

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

const (
	// MaxFinalizers is the maximum number of finalizers of a resource, apart from kinds.ChildrenFinalizer.
	MaxFinalizers = 16
	// MaxChain is the maximum number of resources from one without an owner down to any of its descendants, including both.
	MaxChain = 8
)

// Check checks the owner, the finalizers and the mark of a resource that a client writes. old is nil for a new resource.
func Check(tx *store.Tx, old, r *api.Resource) error {
	// The store refuses an update that is based on another version. Its error tells the client to read again, which a refusal would not.
	if old != nil && old.Meta.Version.Index != r.Meta.Version.Index {
		return nil
	}

	return validate.First(
		func() error { return checkOwnerName(r.Owner) },
		func() error { return checkFinalizerNames(r.Finalizers) },
		func() error { return checkMark(old, r) },
		func() error { return checkFinalizers(old, r) },
		func() error { return checkExpiry(tx, old, r) },
		func() error { return checkOwner(tx, old, r) },
	)
}

func refusal(field, format string, args ...any) *errkind.Error {
	return &errkind.Error{Kind: errkind.Refused, Field: field, Msg: fmt.Sprintf(format, args...)}
}

func checkOwnerName(owner string) error {
	if owner == "" {
		return nil
	}

	kind, name, _ := strings.Cut(owner, "/")
	if validate.DataName().Check("", kind) != nil || validate.ResourceName().Check("", name) != nil {
		return errkind.Field("owner", "%.400q is not the KIND/NAME of a resource", owner)
	}
	return nil
}

func checkFinalizerNames(names []string) error {
	count := len(names)
	if slices.Contains(names, kinds.ChildrenFinalizer) {
		count--
	}
	if count > MaxFinalizers {
		return errkind.Field("finalizers", "has %d entries, at most %d are allowed", count, MaxFinalizers)
	}

	for i, name := range names {
		path := fmt.Sprintf("finalizers[%d]", i)
		if err := validate.ResourceName().Check(path, name); err != nil {
			return err
		}
		if slices.Contains(names[:i], name) {
			return errkind.Field(path, "repeats the finalizer %s", name)
		}
	}
	return nil
}

func checkMark(old, r *api.Resource) error {
	switch {
	case r.DeletedAt.Equal(old.GetDeletedAt()):
		return nil
	case kinds.IsDeleting(old):
		return refusal("deleted_at", "cannot be changed, because the resource is being deleted").
			WithHint("wait until the resource is gone, and create it again")
	}
	return refusal("deleted_at", "can be set only by the managers").WithHint("leave it out; to delete a resource, remove it")
}

func checkFinalizers(old, r *api.Resource) error {
	had := old.GetFinalizers()
	if slices.Contains(had, kinds.ChildrenFinalizer) != slices.Contains(r.Finalizers, kinds.ChildrenFinalizer) {
		return refusal("finalizers", "only the managers can add or remove the finalizer %s", kinds.ChildrenFinalizer).
			WithHint("they remove it once the children of the resource are gone")
	}
	if !kinds.IsDeleting(old) {
		return nil
	}

	for _, name := range r.Finalizers {
		if !slices.Contains(had, name) {
			return refusal("finalizers", "cannot add %s, because the resource is being deleted", name)
		}
	}
	return nil
}

func checkExpiry(tx *store.Tx, old, r *api.Resource) error {
	if !kinds.Expires(r) {
		return nil
	}

	field := "ttl"
	if r.TTL == nil {
		field = "session_id"
	}
	beginsToExpire := old != nil && !kinds.Expires(old)

	switch {
	case kinds.IsDeleting(r):
		return refusal(field, "cannot be set, because the resource is being deleted")
	case len(r.Finalizers) > 0:
		return refusal("finalizers", "a resource with a time to live or a session cannot have finalizers")
	case beginsToExpire && tx.HasChildren(old):
		return refusal(field, "cannot be set, because the resource has children")
	}
	return nil
}

// checkOwner checks that an owner may be set, changed or dropped.
func checkOwner(tx *store.Tx, old, r *api.Resource) error {
	if strings.EqualFold(r.Owner, old.GetOwner()) {
		return nil
	}
	if kinds.IsDeleting(old) {
		return refusal("owner", "cannot be changed, because the resource is being deleted")
	}
	if _, isDeleting := ancestry(tx, old.GetOwner()); isDeleting {
		return refusal("owner", "cannot be changed, because %s or one of its owners is being deleted", old.Owner)
	}

	// These two rules exclude cycles. The second also keeps the chains of all other resources as they are.
	switch {
	case r.Owner == "":
		return nil
	case strings.EqualFold(r.Owner, kinds.OwnerKey(r)):
		return refusal("owner", "a resource cannot own itself")
	case old != nil && tx.HasChildren(old):
		return refusal("owner", "a resource with children cannot get a new owner").WithHint("set the owners of a tree from the top down")
	}
	return checkNewOwner(tx, r.Owner)
}

func checkNewOwner(tx *store.Tx, owner string) error {
	named := tx.OwnersNamed(owner)
	switch {
	case len(named) == 0:
		return refusal("owner", "%s does not exist", owner).WithHint("create the owner first")
	case len(named) > 1:
		return refusal("owner", "%s is ambiguous: %d resources have this name", owner, len(named)).WithHint("remove all but one by their IDs")
	case named[0].Expires:
		return refusal("owner", "%s has a time to live or a session, so it cannot have children", owner)
	case named[0].IsDeleting:
		return refusal("owner", "%s is being deleted", owner)
	}

	const ownerAndChild = 2
	above, isDeleting := ancestry(tx, named[0].Owner)
	switch {
	case isDeleting:
		return refusal("owner", "%s is being deleted with one of its owners", owner)
	case above+ownerAndChild > MaxChain:
		return refusal("owner", "%s cannot have children, because a chain of owners has at most %d resources", owner, MaxChain)
	}
	return nil
}

// ancestry follows the chain that begins with an owner, which may be empty. It returns the number of resources in the chain, and whether
// one of them is being deleted.
func ancestry(tx *store.Tx, owner string) (length int, isDeleting bool) {
	for ; owner != "" && length < MaxChain; length++ {
		named := tx.OwnersNamed(owner)
		if len(named) == 0 { // the rules exclude this
			break
		}
		isDeleting = isDeleting || named[0].IsDeleting
		owner = named[0].Owner
	}
	return length, isDeleting
}
