package compose

import (
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"holdfast/errkind"
)

// explainMerge adds the file and the line to an error that compose-go returned while it read and merged the files.
func (s *sources) explainMerge(err error) error {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	err = s.validateEach(locate(err, s.files, s.details.LookupEnv))
	for _, diagnose := range []func(error) error{s.badLink, s.badText, s.badValue, s.badBase} {
		if found := diagnose(err); found != nil {
			return found
		}
	}
	text, docs := err.Error(), s.all()
	for _, f := range s.files {
		if rest, ok := strings.CutPrefix(text, "validating "+f.Filename+": "); ok {
			text = rest
			docs = slices.DeleteFunc(docs, func(d document) bool { return d.file != f.Filename })
			break
		}
	}
	// Any of the definitions may be at fault, because compose-go checks a file before a later one overrides it.
	return s.placed(err, text, s.mentioned(docs, text))
}

// explain adds the file and the line to an error about the merged files.
func (s *sources) explain(err error) error {
	if found := s.badValue(err); found != nil {
		return found
	}
	found := s.mentioned(s.merged, err.Error())
	if n := len(found); n > 1 && found[n-1].isValue() {
		found = found[n-1:] // This value has replaced the others.
	}
	if e, ok := errors.AsType[*errkind.Error](err); ok && errkind.Hint(e) != "" && len(found) > 0 {
		// The fault is not in the file, and the hint already says where it is.
		return e.WithHint("%s, or change %s", errkind.Hint(e), found[0].position)
	}
	return s.placed(err, err.Error(), found)
}

// placed returns an error whose text follows the files and lines that were found.
func (s *sources) placed(err error, text string, found []mention) error {
	if len(found) == 0 {
		return s.named(err)
	}
	if m := found[0]; len(found) == 1 && m.isValue() && overflows(m.node, text) {
		return m.fault(err, m.node.Value+" is out of range")
	}
	var places []string
	for _, m := range found {
		if place := fmt.Sprintf("%s: line %d", m.file, m.line); !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	return &reworded{msg: strings.Join(places, " and ") + ": " + text, err: err}
}

// named adds the names of the given files to an error, unless it already names a file.
func (s *sources) named(err error) error {
	if slices.ContainsFunc(s.names(), func(name string) bool { return strings.Contains(err.Error(), name+": ") }) {
		return err
	}
	var given []string
	for _, f := range s.details.ConfigFiles {
		given = append(given, f.Filename)
	}
	return fmt.Errorf("%s: %w", strings.Join(given, ", "), err)
}

func (s *sources) names() (names []string) {
	for _, f := range s.files {
		names = append(names, f.Filename)
	}
	return names
}

// overflows reports whether an error is caused by a number that does not fit into 64 bits. compose-go lets such a number wrap around.
func overflows(n *yaml.Node, text string) bool {
	if !regexp.MustCompile(`(is negative|is more than \d+|wrong type: a number)$`).MatchString(text) {
		return false
	}
	if number, err := strconv.ParseFloat(n.Value, 64); err == nil && math.Abs(number) >= math.MaxInt64 {
		return true
	}
	return strings.HasSuffix(text, "is negative") && strings.IndexAny(n.Value, "+0123456789") == 0
}

// mention is the part of a file that a message is about.
type mention struct {
	position
	rest string // the part of the message after the keys that lead to the position
}

// isValue reports whether the message is about exactly this value, and not about a missing key or a part of a list.
func (m mention) isValue() bool {
	return m.node.Kind == yaml.ScalarNode && strings.IndexAny(m.rest, ".[") != 0
}

// step follows the next key of the message. Keys may contain dots, so it compares the message with the keys that exist. It does not
// follow an index, because merging and port ranges change the indexes of a list.
func (m mention) step() (next mention, key string) {
	next = m
	for name, child := range m.children() {
		rest, ok := strings.CutPrefix(m.rest, "."+name)
		if ok && len(name) > len(key) && (rest == "" || strings.IndexAny(rest, ".[: ") == 0) {
			next, key = mention{child, rest}, name
		}
	}
	return next, key
}

// follow follows as many keys of the message as the file has.
func (m mention) follow() mention {
	for {
		next, key := m.step()
		if key == "" {
			return m
		}
		m = next
	}
}

// mentioned returns the places in some documents that best match the path with which a message begins.
func (s *sources) mentioned(docs []document, text string) []mention {
	text = regexp.MustCompile(`^(non-string key in|error while interpolating) `).ReplaceAllString(text, "")
	var all []mention
	for _, doc := range docs {
		section, sectionName := mention{doc.position, "." + text}.step()
		if sectionName == "" {
			continue
		}
		object, name := section.step()
		for _, p := range s.definitions([]document{doc}, sectionName, name) {
			if inherited := (mention{p, object.rest}).follow(); p != object.position && inherited.rest != object.rest {
				all = append(all, inherited)
			}
		}
		all = append(all, object.follow())
	}
	shortest := len(text)
	for _, m := range all {
		shortest = min(shortest, len(m.rest))
	}
	return slices.DeleteFunc(all, func(m mention) bool { return len(m.rest) > shortest })
}
