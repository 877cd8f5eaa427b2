package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
)

const anyTag = "*"

// condition is what a request demands of the present version of its item. The zero value demands nothing.
type condition struct {
	match, noneMatch []string // entity tags without their quotes; nil if there is no such header
	version          uint64   // from the body, or 0
}

func entityTag(version uint64) string { return `"` + formatRevision(version) + `"` }

func conditionOf(h http.Header) (c condition, err error) {
	if c.match, err = parseTags("If-Match", h); err != nil {
		return c, err
	}
	c.noneMatch, err = parseTags("If-None-Match", h)
	return c, err
}

// parseTags parses a header with a list of entity tags. It also accepts a version without quotes, and one that a proxy has marked as weak.
// An empty header or tag is an error: it comes from a variable that was not set, and must not make a write unconditional.
func parseTags(header string, h http.Header) (tags []string, _ error) {
	invalid := func(text string) error {
		return errkind.Field(header, `%.50q is neither * nor an ETag such as "42"`, text)
	}

	for _, tag := range listElements(strings.Join(h[header], ",")) {
		quoted := strings.TrimPrefix(tag, "W/")
		opaque := strings.Trim(quoted, `"`)
		switch version, err := parseRevision(header, opaque); {
		case tag == anyTag:
			tags = append(tags, tag)
		case err == nil:
			tags = append(tags, formatRevision(version))
		case quoted == `"`+opaque+`"` && opaque != "" && opaque != anyTag: // it is from elsewhere, and matches no item
			tags = append(tags, opaque)
		default:
			return nil, invalid(tag)
		}
	}

	if h[header] != nil && tags == nil {
		return nil, invalid(h.Get(header))
	}
	return tags, nil
}

// listElements splits a header at the commas outside of quotes, and leaves out empty elements.
func listElements(text string) (all []string) {
	start, isQuoted := 0, false
	for i, c := range text + "," {
		if c == '"' {
			isQuoted = !isQuoted
		}
		if c != ',' || (isQuoted && i < len(text)) {
			continue
		}

		if element := strings.TrimSpace(text[start:i]); element != "" {
			all = append(all, element)
		}
		start = i + 1
	}
	return all
}

// namesVersion reports whether the condition holds only for certain versions.
func (c condition) namesVersion() bool {
	return c.version != 0 || (c.match != nil && !slices.Contains(c.match, anyTag))
}

// refuseConditions refuses the conditions of a request that is not about one item, since they must not be ignored.
func (q *request) refuseConditions() error {
	if q.Header["If-Match"] != nil || q.Header["If-None-Match"] != nil {
		return errkind.New(errkind.Invalid, "If-Match and If-None-Match do not apply to %s", q.route.path).
			WithHint("use the preconditions of a transaction")
	}
	return nil
}

// matches reports whether an item exists and has one of the tags.
func matches(tags []string, stored *api.Resource) bool {
	if stored == nil || tags == nil {
		return false
	}
	return slices.Contains(tags, anyTag) || slices.Contains(tags, formatRevision(stored.Meta.Version.Index))
}

// check fails with errkind.OutOfSequence unless the condition holds. stored is nil if the item does not exist.
func (c condition) check(t target, stored *api.Resource) error {
	now := stored.GetMeta().Version.Index
	isOther := c.match != nil && !matches(c.match, stored) || c.version != 0 && c.version != now
	var e *errkind.Error
	switch {
	case isOther && stored == nil:
		e = errkind.New(errkind.OutOfSequence, "does not exist, but the request requires it to")
	case isOther:
		e = errkind.New(errkind.OutOfSequence, "has changed, and is now at version %d", now).
			WithHint("read the item again and repeat the change")
	case matches(c.noneMatch, stored):
		e = errkind.New(errkind.OutOfSequence, "already exists, at version %d", now)
	default:
		return nil
	}
	return e.On(noun, t.String())
}
