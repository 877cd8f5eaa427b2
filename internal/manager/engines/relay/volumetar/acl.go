//go:build linux

package volumetar

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Linux shows ACLs as extended attributes: a version, and then a rule every eight bytes. Tar also has a textual form.
const (
	accessACL  = "system.posix_acl_access"
	defaultACL = "system.posix_acl_default"

	aclVersion  = "\x02\x00\x00\x00"
	aclRuleSize = 8
	aclNobody   = math.MaxUint32 // the ID in a rule that names no user or group
)

// The tags of rules, in the order that Linux demands.
const (
	aclOwner = 1 << iota
	aclUser
	aclOwningGroup
	aclGroup
	aclMask
	aclOther
)

type aclRule struct {
	tag, permissions uint16
	id               uint32
}

// acl is a sorted list of rules.
type acl []aclRule

// aclText returns the textual form of an attribute's value, with numeric IDs.
func aclText(value string) string {
	var out []byte
	rules := []byte(strings.TrimPrefix(value, aclVersion))
	for ; len(rules) >= aclRuleSize; rules = rules[aclRuleSize:] {
		tag := binary.LittleEndian.Uint16(rules)
		switch tag {
		case aclOwner, aclUser:
			out = append(out, "user:"...)
		case aclOwningGroup, aclGroup:
			out = append(out, "group:"...)
		case aclMask:
			out = append(out, "mask:"...)
		default:
			out = append(out, "other:"...)
		}
		if tag == aclUser || tag == aclGroup {
			out = strconv.AppendUint(out, uint64(binary.LittleEndian.Uint32(rules[4:])), 10)
		}

		permissions := rules[2]
		out = append(out, ':', "-r"[permissions>>2&1], "-w"[permissions>>1&1], "-x"[permissions&1], '\n')
	}
	return string(out)
}

// parseACL reads the textual form. It reports false also for a user or group without a number, since names differ between machines.
func parseACL(text string) (acl, bool) {
	var rules acl
	for line := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == '\n' || c == ',' }) {
		line, _, _ = strings.Cut(line, "#")
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		rule, ok := parseACLRule(line)
		if !ok {
			return nil, false
		}
		rules = append(rules, rule)
	}

	slices.SortFunc(rules, func(a, b aclRule) int { return cmp.Or(cmp.Compare(a.tag, b.tag), cmp.Compare(a.id, b.id)) })
	return rules, true
}

// parseACLRule reads TAG:WHO:PERMISSIONS, to which star and bsdtar add :ID.
func parseACLRule(line string) (aclRule, bool) {
	fields := strings.SplitN(line, ":", 4)
	if len(fields) < 3 || strings.Trim(fields[2], "rwx-") != "" {
		return aclRule{}, false
	}

	rule := aclRule{id: aclNobody}
	for i, letter := range "xwr" {
		if strings.ContainsRune(fields[2], letter) {
			rule.permissions |= 1 << i
		}
	}

	switch fields[0] {
	case "user":
		rule.tag = aclOwner
	case "group":
		rule.tag = aclOwningGroup
	case "mask":
		rule.tag = aclMask
	case "other":
		rule.tag = aclOther
	default:
		return aclRule{}, false
	}

	who := fields[1]
	if who == "" {
		return rule, true
	}
	if len(fields) == 4 {
		who = fields[3]
	}
	id, err := strconv.ParseUint(who, 10, 32)
	rule.id = uint32(id)
	rule.tag <<= 1
	return rule, err == nil && rule.tag <= aclGroup
}

// value returns the ACL as the value of an attribute.
func (a acl) value() string {
	out := []byte(aclVersion)
	for _, rule := range a {
		out = binary.LittleEndian.AppendUint16(out, rule.tag)
		out = binary.LittleEndian.AppendUint16(out, rule.permissions)
		out = binary.LittleEndian.AppendUint32(out, rule.id)
	}
	return string(out)
}

// permissions returns the bits of the mode that an access ACL implies.
func (a acl) permissions() uint32 {
	var owner, group, other uint16
	for _, rule := range a {
		switch rule.tag {
		case aclOwner:
			owner = rule.permissions
		case aclOwningGroup, aclMask: // the mask comes later, and wins
			group = rule.permissions
		case aclOther:
			other = rule.permissions
		}
	}
	return uint32(owner<<6 | group<<3 | other)
}

// isPlain reports whether the mode says everything that an access ACL does. Linux does not store such an ACL.
func (a acl) isPlain() bool {
	return len(a) == 3 && a[0].tag == aclOwner && a[1].tag == aclOwningGroup && a[2].tag == aclOther
}
