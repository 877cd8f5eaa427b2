// Package rights enforces the scopes of client certificates, and hides from viewers what they must not see.
//
// Package access decides which methods a scope may call. The services behind these methods ask the caller's Rights what it may see, and
// treat everything else as if it did not exist:
//
//	filter, err := rights.Of(ctx).Select(table, "selector", &request.Selector)
//
// Writes are checked once more, whatever method has made them: the store passes the changes of each transaction to Checker.Changes. That
// check lists what may change, so a field or a kind of object that is added later is closed.
package rights

import (
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/scope"
	"holdfast/manager/state"
)

// Rights are those of a caller with a scoped certificate. A nil *Rights stands for any other caller, and refuses nothing.
type Rights struct {
	user  string
	key   string
	scope *api.ClientScope
	kinds []api.KindRight // in lower case, and with the user's sessions
}

// Of returns the rights of a handler's caller.
func Of(ctx context.Context) *Rights { return of(call.CallerFrom(ctx)) }

// CallerSees is Rights.Sees for a caller.
func CallerSees(c call.Caller, o state.Object) bool { return of(c).Sees(o) }

func of(c call.Caller) *Rights {
	s := c.Scope()
	if s == nil {
		return nil
	}
	return &Rights{user: c.Name, key: c.Proof.Scope + " " + c.Name, scope: s, kinds: scope.Rights(s, c.Name)}
}

// Key is the same for two callers only if they see the same objects.
func (r *Rights) Key() string {
	if r.SeesAll() {
		return ""
	}
	return r.key
}

// prefixes returns how the names may begin that the caller may read or write in a kind of resource. It is empty if there are none.
func (r *Rights) prefixes(kind string, write bool) (all []string) {
	kind = strings.ToLower(kind) // as the store compares kinds and names
	for _, k := range r.kinds {
		if k.Kind == kind && (k.Write || !write) {
			all = append(all, k.NamePrefix)
		}
	}
	return all
}

// covers reports whether the caller may read or write the resource with a name.
func (r *Rights) covers(kind, name string, write bool) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(r.prefixes(kind, write), func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// lacks returns the refusal for a missing right, which is a verb with its object.
func (r *Rights) lacks(right string, args ...any) *errkind.Error {
	return errkind.New(errkind.NotAllowed, "the certificate of %s lacks the right to "+right, append([]any{r.user}, args...)...).
		WithHint("its scope is: %s; to create another certificate, see: ctl cluster client-cert --help", scope.Describe(r.scope))
}
