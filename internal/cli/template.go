package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"text/template"
	"unicode/utf8"
)

// Template is a Go template of the user, with the functions that docker's templates have.
type Template struct{ t *template.Template }

// ParseTemplate parses a template.
func ParseTemplate(text string) (*Template, error) {
	t, err := template.New("").Funcs(template.FuncMap{
		"json": toJSON, "join": join, "split": strings.Split, "upper": strings.ToUpper, "lower": strings.ToLower,
		"title": strings.Title, //nolint:staticcheck // scripts expect its idea of a word
		"pad":   pad, "truncate": func(s string, n int) string { return string([]rune(s)[:max(0, min(n, utf8.RuneCountInString(s)))]) },
	}).Parse(text)
	if err != nil {
		return nil, Usagef("cannot parse the template: %v", err)
	}
	return &Template{t}, nil
}

// Strict says whether a key that a map lacks is an error, and returns the template.
func (t *Template) Strict(on bool) *Template {
	option := "missingkey=default"
	if on {
		option = "missingkey=error"
	}
	t.t.Option(option)
	return t
}

// ForTitles switches off the functions that would garble the header of a table, and returns the template.
func (t *Template) ForTitles() *Template {
	for _, name := range []string{"json", "join", "split", "upper", "lower", "title", "truncate", "index", "slice"} {
		t.t.Funcs(template.FuncMap{name: func(title any, _ ...any) any { return title }})
	}
	return t
}

// Expand returns the text for a value.
func (t *Template) Expand(v any) (string, error) {
	var b strings.Builder
	if err := t.t.Execute(&b, v); err != nil {
		return "", &UsageError{
			Msg:  "cannot execute the template: " + err.Error(),
			Hint: "to see the available fields, use the template {{json .}}",
		}
	}
	return b.String(), nil
}

// ExpandJSON returns the text for a value in JSON.
func (t *Template) ExpandJSON(data []byte) (string, error) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber() // or large numbers are printed with an exponent
	var v any
	if err := d.Decode(&v); err != nil {
		return "", err
	}
	return t.Expand(v)
}

func toJSON(v any) (string, error) {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return strings.TrimSuffix(b.String(), "\n"), err
}

// join takes any list, since those from JSON are not lists of strings.
func join(list any, separator string) (string, error) {
	if list == nil {
		return "", nil
	}
	v := reflect.ValueOf(list)
	if v.Kind() != reflect.Slice {
		return "", fmt.Errorf("%v is not a list", list)
	}
	parts := make([]string, v.Len())
	for i := range parts {
		parts[i] = fmt.Sprint(v.Index(i))
	}
	return strings.Join(parts, separator), nil
}

func pad(s string, left, right int) string {
	if s == "" {
		return ""
	}
	return strings.Repeat(" ", left) + s + strings.Repeat(" ", right)
}
