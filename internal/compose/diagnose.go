package compose

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/schema"
	"go.yaml.in/yaml/v4"

	"holdfast/internal/cli/yamltext"
)

// The functions in this file find the cause of errors in which compose-go names no key, or a wrong one. They run only after loading
// has failed, so they cannot refuse a file that works. Those whose names begin with "bad" return nil for any other error.

// validateEach finds the key that made compose-go panic, if it is in an included or extended file. It returns other errors unchanged.
func (s *sources) validateEach(err error) error {
	if !strings.Contains(err.Error(), notValid) {
		return err
	}
	for _, doc := range s.all() {
		var raw map[string]any
		if doc.node.Decode(&raw) != nil {
			continue
		}
		if invalid := schema.Validate(raw); invalid != nil {
			return fmt.Errorf("validating %s: %w", doc.file, tidy(invalid))
		}
	}
	return err
}

// badLink explains an error about a file that include or extends names.
func (s *sources) badLink(err error) error {
	text := err.Error()
	// The message of compose-go contains the line of the env file, which may be a password.
	if m := regexp.MustCompile(`^failed to read (.*?): (.*)`).FindStringSubmatch(text); m != nil {
		return includedEnvFault(m[1], m[2], s.details.Environment)
	}
	unreadable, _ := errors.AsType[*fs.PathError](err)
	for _, l := range slices.Backward(s.links) {
		switch {
		case unreadable != nil && unreadable.Path == l.target:
			return l.fault(err, fmt.Sprintf("cannot read %s: %v", l.target, unreadable.Err))
		case text == l.target+" is not a file", text == l.target+" is a directory", text == "couldn't find env file: "+l.target,
			strings.HasPrefix(text, "include cycle") && strings.HasSuffix(text, " "+l.target):
			return l.fault(err, text)
		}
	}
	return nil
}

// badText explains a syntax error that comes from the encoding of a file, or from text that was copied from a web page.
func (s *sources) badText(err error) error {
	for _, f := range s.files {
		if !strings.HasPrefix(err.Error(), "failed to parse "+f.Filename+": ") {
			continue
		}
		if line, why := yamltext.Encoding(err.Error(), string(f.Content)); line > 0 {
			return &reworded{msg: fmt.Sprintf("%s: line %d: %s", f.Filename, line, why), err: err}
		}
		if hint := yamltext.Pasted(string(f.Content)); hint != "" {
			return fmt.Errorf("%w%s", err, hint)
		}
	}
	return nil
}

// badValue explains the errors whose cause can be recognized by looking at a single value.
func (s *sources) badValue(err error) error {
	for _, c := range []struct {
		symptom string
		keys    keys
		matches func(position) bool
		why     string
	}{
		{"wrong type: " + unquotedDate, supportedKeys().without(textKeys()), isDate, wrongType + unquotedDate},
		{notFinite, nil, isNotFinite, notFinite},
		{"invalid YAML: cannot construct", nil, contradictsTag, "the value does not have the type that its tag names"},
		{"map merge requires", nil, mergesNoMapping, "the value of << must be a mapping or a list of mappings"},
		{"field Source must not be empty", supportedKeys(), s.lacksSource, "a bind mount needs a source"},
	} {
		if !strings.Contains(err.Error(), c.symptom) {
			continue
		}
		if p, ok := s.first(c.keys, c.matches); ok && p.path != "" {
			return p.fault(err, c.why)
		}
	}
	return nil
}

func isDate(p position) bool { return p.node.ShortTag() == "!!timestamp" }

func isNotFinite(p position) bool {
	var number float64
	return p.node.ShortTag() == "!!float" && p.node.Decode(&number) == nil && (math.IsInf(number, 0) || math.IsNaN(number))
}

func contradictsTag(p position) bool {
	var value any
	return p.node.Kind == yaml.ScalarNode && p.node.Decode(&value) != nil
}

func mergesNoMapping(p position) bool {
	return slices.ContainsFunc(mergedInto(p.node), func(n *yaml.Node) bool { return resolved(n).Kind != yaml.MappingNode })
}

func (s *sources) lacksSource(p position) bool {
	return s.text(p.child("type")) == "bind" && s.text(p.child("source")) == ""
}

// badBase explains why a service cannot be merged with the service that it extends. compose-go calls both of them x.
func (s *sources) badBase(err error) error {
	rest, ok := strings.CutPrefix(err.Error(), "services.x.")
	if !ok || !strings.Contains(rest, ": cannot ") {
		return nil
	}
	path, why, _ := strings.Cut(rest, ": ")
	for _, doc := range s.all() {
		for name := range doc.child("services").children() {
			var places []string
			kinds := map[yaml.Kind]bool{}
			for _, p := range s.definitions([]document{doc}, "services", name) {
				if m := (mention{p, "." + path}).follow(); m.rest == "" && m.node.ShortTag() != "!!null" {
					places, kinds[m.node.Kind] = append(places, m.position.String()), true
				}
			}
			// compose-go converts between lists and mappings for some keys. For those, only a single value is wrong.
			converts := strings.HasPrefix(why, "cannot convert")
			if len(places) > 1 && (converts && kinds[yaml.ScalarNode] || !converts && len(kinds) > 1) {
				return &reworded{msg: strings.Join(places, " and ") + ": " + why, err: err}
			}
		}
	}
	return nil
}
