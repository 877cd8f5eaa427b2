// Package scope checks, encodes and describes the scopes of client certificates. Managers enforce them in package rights.
package scope

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
)

// The kinds of resource that all programs share.
const (
	// LeaderKind has an item for each election that has a leader.
	LeaderKind = "leader"
	// SessionKind has the items that stand for sessions.
	SessionKind = "session"
)

// maxBytes limits an encoded scope, which is part of each handshake and of each call that a follower forwards.
const maxBytes = 2 << 10

// The characters of kinds, of the names of resources, and of the names of stacks.
const (
	kindPattern   = `^[a-zA-Z0-9]([a-zA-Z0-9_.-]{0,62}[a-zA-Z0-9])?$`
	prefixPattern = `^([a-zA-Z0-9][a-zA-Z0-9_./-]*)?$`
	stackPattern  = `^[a-zA-Z0-9]([a-zA-Z0-9_-]{0,61}[a-zA-Z0-9])?$`
)

// Check fails with errkind.Invalid unless a certificate can have a scope.
func Check(s *api.ClientScope) error {
	switch {
	case len(s.GetKinds()) == 0 && !ReadsAll(s):
		return errkind.Field("scope", "names neither a kind of resource nor a stack")
	case s.Size() > maxBytes:
		return errkind.Field("scope", "has %d bytes, at most %d are allowed", s.Size(), maxBytes).WithHint("create several certificates")
	case hasUnknownFields(s):
		return errkind.Field("scope", "has a field that this manager does not know")
	case len(s.Stacks) == 0 && s.MaxReplicas != 0:
		return errkind.Field("scope.max_replicas", "is set, but the scope has no stack")
	case s.Allow != nil && len(grantNames(s.Allow)) == 0:
		return errkind.Field("scope.allow", "is set, but allows nothing")
	case s.Allow != nil && len(s.Kinds) > 0 && len(s.Stacks) == 0: // it would let a program read everything
		return errkind.Field("scope.allow", "is set, but the scope has only kinds of resource")
	}
	for _, k := range s.Kinds {
		if err := checkKind(k); err != nil {
			return err
		}
	}
	for _, stack := range s.Stacks {
		if !regexp.MustCompile(stackPattern).MatchString(stack) {
			return errkind.Field("scope.stacks", "%q is not a valid name of a stack", stack)
		}
	}
	return nil
}

func checkKind(k api.KindRight) error {
	isShared := strings.EqualFold(k.Kind, LeaderKind) || strings.EqualFold(k.Kind, SessionKind)
	switch {
	case !regexp.MustCompile(kindPattern).MatchString(k.Kind):
		return errkind.Field("scope.kinds", "%q is not a valid kind of resource", k.Kind)
	case !regexp.MustCompile(prefixPattern).MatchString(k.NamePrefix):
		return errkind.Field("scope.kinds", "no name of a resource can begin with %q", k.NamePrefix)
	case isShared && k.Write && k.NamePrefix == "":
		return errkind.Field("scope.kinds", "the kind %s needs a prefix of names, because all programs share it", k.Kind).
			WithHint("for elections, name the election or a prefix, as in %s/shop-; sessions need no right of their own", LeaderKind)
	}
	return nil
}

// hasUnknownFields reports whether a later release has made the scope. Such a field may take rights away, so it must not be ignored.
func hasUnknownFields(s *api.ClientScope) bool {
	inKinds := slices.ContainsFunc(s.Kinds, func(k api.KindRight) bool { return len(k.XXX_unrecognized) > 0 })
	inGrants := s.Allow != nil && len(s.Allow.XXX_unrecognized) > 0
	return len(s.XXX_unrecognized) > 0 || inKinds || inGrants
}

// Encode returns a scope as the text that a certificate holds.
func Encode(s *api.ClientScope) (string, error) {
	data, err := s.Marshal()
	return base64.RawURLEncoding.EncodeToString(data), err
}

// Decode is the inverse of Encode. For a text that it does not understand completely, it returns a scope without rights.
func Decode(text string) *api.ClientScope {
	s := &api.ClientScope{}
	data, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || s.Unmarshal(data) != nil || hasUnknownFields(s) {
		return &api.ClientScope{}
	}
	return s
}

// ParseKind parses KIND or KIND/PREFIX. The prefix may end with an asterisk, as it does in a description.
func ParseKind(text string, write bool) api.KindRight {
	kind, prefix, _ := strings.Cut(text, "/")
	return api.KindRight{Kind: kind, NamePrefix: strings.TrimSuffix(prefix, "*"), Write: write}
}

// Describe returns a scope as one line, such as "write job, leader/shop-*; deploy shop (up to 10 replicas)".
func Describe(s *api.ClientScope) string {
	var read, written, parts []string
	for _, k := range s.GetKinds() {
		text := k.Kind
		if k.NamePrefix != "" {
			text += "/" + k.NamePrefix + "*"
		}
		if k.Write {
			written = append(written, text)
		} else {
			read = append(read, text)
		}
	}
	if len(read) > 0 {
		parts = append(parts, "read "+strings.Join(read, ", "))
	}
	if len(written) > 0 {
		parts = append(parts, "write "+strings.Join(written, ", "))
	}
	if len(s.GetStacks()) > 0 {
		parts = append(parts, fmt.Sprintf("deploy %s (up to %d replicas)", strings.Join(s.Stacks, ", "), s.MaxReplicas))
	}
	if IsReadOnly(s) {
		parts = append(parts, "read only")
	}
	if s.GetAllow() != nil {
		parts = append(parts, "allow "+strings.Join(grantNames(s.Allow), ", "))
	}
	return strings.Join(parts, "; ")
}

// Sight returns a text that differs between two scopes if their users see different resources of a kind, or of any kind if that is "". It
// is empty if nothing is hidden.
func Sight(s *api.ClientScope, user, kind string) string {
	if ReadsAll(s) {
		return ""
	}
	seen := []string{"only"}
	for _, k := range Rights(s, user) {
		switch isOfKind := strings.EqualFold(k.Kind, kind); {
		case isOfKind && k.NamePrefix == "":
			return ""
		case isOfKind || kind == "":
			seen = append(seen, k.Kind+"/"+k.NamePrefix)
		}
	}
	slices.Sort(seen)
	return strings.Join(slices.Compact(seen), " ")
}

// Rights returns a user's rights to kinds of resource, in lower case. They include the right to the user's own sessions.
func Rights(s *api.ClientScope, user string) (all []api.KindRight) {
	for _, k := range s.Kinds {
		all = append(all, api.KindRight{Kind: strings.ToLower(k.Kind), NamePrefix: strings.ToLower(k.NamePrefix), Write: k.Write})
	}
	if slices.ContainsFunc(all, func(k api.KindRight) bool { return k.Write }) {
		all = append(all, api.KindRight{Kind: SessionKind, NamePrefix: SessionPrefix(user), Write: true})
	}
	return all
}

// Flags returns the flags of "ctl cluster client-cert" that give a scope. A scope that has passed Check needs no quotes.
func Flags(s *api.ClientScope) string {
	var flags []string
	for _, k := range s.Kinds {
		flag := "--read-kind "
		if k.Write {
			flag = "--write-kind "
		}
		flag += k.Kind
		if k.NamePrefix != "" {
			flag += "/" + k.NamePrefix
		}
		flags = append(flags, flag)
	}
	for _, stack := range s.Stacks {
		flags = append(flags, "--stack "+stack)
	}
	switch {
	case len(s.Stacks) > 0:
		flags = append(flags, fmt.Sprint("--max-replicas ", s.MaxReplicas))
	case IsReadOnly(s):
		flags = append(flags, "--read-only")
	case len(flags) == 0: // a later release has made the scope
		return "SCOPE"
	}
	if s.Allow != nil {
		flags = append(flags, "--allow "+strings.Join(grantNames(s.Allow), ","))
	}
	return strings.Join(flags, " ")
}

// SessionPrefix returns how the names of a user's sessions begin. It is a digest, because the name of a user may have any characters.
func SessionPrefix(user string) string {
	sum := sha256.Sum256([]byte(user))
	return hex.EncodeToString(sum[:userDigestBytes]) + "."
}

const userDigestBytes = 8
