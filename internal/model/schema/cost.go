package schema

import (
	"encoding/json"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// A schema of a few lines can take exponential time, and the library has no limit of its own. So each subschema pays, before it is applied
// to a part of the value, for what the library is about to do. Steps are counted instead of the time, so that the result is always the
// same.
const (
	maxSteps = 5_000_000
	// visit is the price of applying a subschema, or of comparing numbers. It is high enough to limit the memory for errors, too.
	visit = 10
)

// meter counts the steps of one check.
type meter struct{ left int }

// exhausted is the panic that ends a check. The library has no other way to stop.
type exhausted struct{}

// run calls check with a full budget, and reports whether that was enough.
func (m *meter) run(check func()) (wasEnough bool) {
	defer func() {
		if p := recover(); p != nil && p != (exhausted{}) {
			panic(p)
		}
	}()
	m.left = maxSteps
	check()
	return true
}

// attach makes a subschema pay. It uses the hook for formats, which are not asserted.
func (m *meter) attach(s *jsonschema.Schema) {
	price := priceOf(s)
	if s.Enum != nil || s.Const != nil { // the library would compare these before it calls the hook
		s.AllOf = append(s.AllOf, &jsonschema.Schema{Location: s.Location, DraftVersion: draft, Enum: s.Enum, Const: s.Const})
		s.Enum, s.Const = nil, nil
	}
	s.Format = &jsonschema.Format{Name: "cost", Validate: func(v any) error {
		m.left -= price.of(v)
		if m.left < 0 {
			panic(exhausted{})
		}
		return nil
	}}
}

// price says what one subschema costs. A subschema that fails on the type never reaches its hook, so its parent pays a visit for it.
type price struct {
	always      int
	perProperty int
	perKeyByte  int // in tenths of a step
	perItem     int
	perByte     int // of a string, in tenths of a step
	isUnique    bool
}

func priceOf(s *jsonschema.Schema) price {
	p := price{
		always:      visit*(1+len(s.AllOf)+len(s.AnyOf)+len(s.OneOf)+len(s.DependentSchemas)+len(s.Dependencies)) + len(s.Required),
		perProperty: visit * (1 + len(s.PatternProperties)), perItem: visit, perByte: 1, isUnique: s.UniqueItems,
	}
	for _, required := range s.DependentRequired {
		p.always += 1 + len(required)
	}
	for _, dependency := range s.Dependencies {
		required, _ := dependency.([]string)
		p.always += len(required)
	}
	if s.Const != nil {
		p.always += weight(*s.Const)
	}
	if s.Enum != nil {
		p.always += weight(s.Enum.Values)
	}
	if pattern, ok := s.Pattern.(*pattern); ok {
		p.perByte += pattern.instructions
	}
	for expression := range s.PatternProperties {
		if pattern, ok := expression.(*pattern); ok {
			p.perKeyByte += pattern.instructions
		}
	}
	return p
}

func (p price) of(v any) int {
	steps := p.always
	switch v := v.(type) {
	case map[string]any:
		for key := range v {
			steps += p.perProperty + len(key)*p.perKeyByte/10
		}
	case []any:
		steps += len(v) * p.perItem
		if p.isUnique { // short lists are compared in pairs, and so are items whose hashes collide
			steps += visit*weight(v) + len(v)*len(v)/20
		}
	case string:
		steps += len(v) * p.perByte / 10
	case json.Number:
		steps += len(v) / 10
	}
	return steps
}

// weight is the price of comparing a value with another.
func weight(tree any) (steps int) {
	each(tree, func(part any) {
		steps++
		switch part := part.(type) {
		case json.Number:
			steps += visit
		case string:
			steps += len(part) / 100
		}
	})
	return steps
}

// each calls see with a JSON value and with all values in it.
func each(tree any, see func(any)) {
	see(tree)
	switch tree := tree.(type) {
	case map[string]any:
		for _, part := range tree {
			each(part, see)
		}
	case []any:
		for _, part := range tree {
			each(part, see)
		}
	}
}

func countParts(tree any) (n int) {
	each(tree, func(any) { n++ })
	return n
}

// maxDigits limits the length and the exponent of a number. The library computes with exact fractions, so 1e999999 has a million digits.
const maxDigits = 400

func checkNumbers(tree any) (err error) {
	each(tree, func(part any) {
		if number, ok := part.(json.Number); ok && isHuge(string(number)) {
			err = overLimit(fmt.Sprint(maxDigits), "has a number whose length or exponent is above %d", maxDigits)
		}
	})
	return err
}

func isHuge(number string) bool {
	at := strings.IndexAny(number, "eE")
	if at < 0 || len(number) > maxDigits {
		return len(number) > maxDigits
	}
	exponent, err := strconv.Atoi(number[at+1:])
	return err != nil || exponent > maxDigits || exponent < -maxDigits
}

// A repetition such as a{1000} compiles to as many instructions, and matching takes time for each of them.
const (
	maxPatternBytes = 1000
	maxInstructions = 20_000 // of all patterns in a schema
)

// patterns compiles the regular expressions of one schema.
type patterns struct {
	byText       map[string]*pattern // the library asks for each one twice
	instructions int
}

type pattern struct {
	*regexp.Regexp
	instructions int
}

func (p *patterns) compile(text string) (jsonschema.Regexp, error) {
	if known := p.byText[text]; known != nil {
		return known, nil
	}
	errTooLarge := fmt.Errorf("a pattern may have %d bytes, and all patterns %d instructions", maxPatternBytes, maxInstructions)
	if len(text) > maxPatternBytes || p.instructions > maxInstructions {
		return nil, errTooLarge
	}
	parsed, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, err
	}
	program, err := syntax.Compile(parsed.Simplify())
	if err != nil {
		return nil, err
	}
	p.instructions += len(program.Inst)
	if p.instructions > maxInstructions {
		return nil, errTooLarge
	}
	expression, err := regexp.Compile(text)
	if err != nil {
		return nil, err
	}
	if p.byText == nil {
		p.byText = map[string]*pattern{}
	}
	p.byText[text] = &pattern{expression, len(program.Inst)}
	return p.byText[text], nil
}
