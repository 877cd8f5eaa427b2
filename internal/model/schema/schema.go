// Package schema checks the values of resources against the JSON Schema of their kind.
//
//	s, err := schema.Compile(`{"properties": {"size": {"minimum": 1}}}`)
//	…
//	err = s.Check([]byte(`{"size": 0}`)) // /size breaks the rule #/properties/size/minimum: got 0, want 1
//
// Users write both the schemas and the values, and the leader does the work. So a schema can refer only to itself and to the metaschemas
// of the standard, and each check has a budget.
package schema

import (
	"errors"
	"fmt"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"holdfast/errkind"
	"holdfast/internal/wire/jsonvalue"
)

const (
	// MaxBytes limits the text of a schema.
	MaxBytes = 64 << 10
	// maxParts limits the JSON values in a schema. Compiling takes quadratic time in the number of subschemas.
	maxParts = 5000

	// location is the URL of a schema without an $id. Nothing is fetched from it.
	location = "holdfast:///schema"
	draft    = 2020
	draft7   = 7 // common generators still write it
)

// Schema is a compiled schema. Its methods may be called concurrently.
type Schema struct {
	mu    sync.Mutex // held during a check, which uses the meter
	root  *jsonschema.Schema
	meter meter
}

// Compile fails with errkind.Invalid or errkind.Limit unless text is a usable JSON Schema of draft 2020-12 or 7. Its errors name no
// field.
func Compile(text string) (*Schema, error) {
	if len(text) > MaxBytes {
		return nil, overLimit("64 KiB", "has %d bytes, at most %d are allowed", len(text), MaxBytes)
	}
	document, err := decode([]byte(text))
	if err != nil {
		return nil, err
	}
	if n := countParts(document); n > maxParts {
		return nil, overLimit(fmt.Sprint(maxParts), "has %d JSON values, at most %d are allowed", n, maxParts)
	}
	c, expressions := jsonschema.NewCompiler(), &patterns{}
	c.DefaultDraft(jsonschema.Draft2020)
	c.UseLoader(noLoader{}) // the default reads files
	c.UseRegexpEngine(expressions.compile)
	s := &Schema{}
	if err = c.AddResource(location, document); err == nil {
		s.root, err = c.Compile(location)
	}
	if err != nil {
		return nil, unusable(err)
	}
	for _, sub := range subschemas(c, s.root, document) {
		if sub.DraftVersion != draft && sub.DraftVersion != draft7 {
			return nil, errkind.New(errkind.Invalid, "uses an earlier draft of JSON Schema").
				WithHint("remove $schema, or set it to %s or %s", jsonschema.Draft2020, jsonschema.Draft7)
		}
		s.meter.attach(sub)
	}
	return s, nil
}

// CheckWrite is Check for a value that is about to be stored. It also refuses a duplicate key, of which Check sees only the last value.
func (s *Schema) CheckWrite(value []byte) error {
	if key, found := jsonvalue.DuplicateKey(value); found {
		return errkind.New(errkind.Invalid, "has the key %.100q twice in one object, which a kind with a schema does not allow", key)
	}
	return s.Check(value)
}

// Check fails with errkind.Invalid if JSON does not match the schema, and with errkind.Limit if it costs too much to find that out.
func (s *Schema) Check(value []byte) (err error) {
	tree, err := decode(value)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.meter.run(func() { err = s.root.Validate(tree) }) {
		return overLimit(fmt.Sprint(maxSteps), "takes more than %d steps to check against the schema", maxSteps).
			WithHint("split the value into several resources, or simplify the schema")
	}
	if failed, ok := errors.AsType[*jsonschema.ValidationError](err); ok {
		return errkind.New(errkind.Invalid, "%s", describe(failed))
	}
	return err
}

func decode(data []byte) (any, error) {
	tree, err := jsonvalue.Decode(data)
	if e, ok := errors.AsType[*errkind.Error](err); ok {
		e.Field = "" // the caller knows it
	}
	if err != nil {
		return nil, err
	}
	return tree, checkNumbers(tree)
}

func overLimit(most, format string, args ...any) *errkind.Error {
	return &errkind.Error{Kind: errkind.Limit, Max: most, Msg: fmt.Sprintf(format, args...)}
}

type noLoader struct{}

// Load implements jsonschema.URLLoader.
func (noLoader) Load(string) (any, error) { return nil, errors.ErrUnsupported }

// maxCached is the number of compiled schemas that a Cache keeps.
const maxCached = 64

// Cache remembers compiled schemas. The zero value is ready, and may be used concurrently.
type Cache struct {
	mu     sync.Mutex
	byText map[string]*Schema
}

// Compile is like the function of that name.
func (c *Cache) Compile(text string) (*Schema, error) {
	c.mu.Lock()
	s := c.byText[text]
	c.mu.Unlock()
	if s != nil {
		return s, nil
	}
	s, err := Compile(text)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byText == nil {
		c.byText = map[string]*Schema{}
	}
	for other := range c.byText {
		if len(c.byText) < maxCached {
			break
		}
		delete(c.byText, other)
	}
	c.byText[text] = s
	return s, nil
}
