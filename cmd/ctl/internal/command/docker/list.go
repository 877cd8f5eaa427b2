// Package docker prints objects for --format, with the placeholders and the values that the docker CLI has, so that its templates work.
//
//	err := docker.Secrets(now).Print(printer, "table {{.Name}}\t{{.CreatedAt}}", secrets)
package docker

import (
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

// List describes the placeholders for a list.
type List[T any] struct {
	table  string // the template for "table" alone
	fields []field[T]
	labels func(T) map[string]string // nil if there is no .Label
}

type field[T any] struct {
	name, title string
	value       func(T) any
}

// With returns the list with a further placeholder, which is also a column of "table".
func (l List[T]) With(name, title string, value func(T) string) List[T] {
	l.table = strings.TrimPrefix(l.table+"\t{{."+name+"}}", "\t")
	l.fields = append(slices.Clip(l.fields), field[T]{name, title, func(item T) any { return value(item) }})
	return l
}

// row is what a template is given for one object.
type row map[string]any

// labelKey holds the function behind Label. No placeholder can name it.
const labelKey = ""

// Label is the placeholder {{.Label "KEY"}}.
func (r row) Label(key string) (string, error) {
	label, ok := r[labelKey].(func(string) string)
	if !ok {
		return "", errors.New(".Label is not available for this list")
	}
	return label(key), nil
}

// MarshalJSON returns the placeholders with their values.
func (r row) MarshalJSON() ([]byte, error) {
	shown := maps.Clone(map[string]any(r))
	delete(shown, labelKey)
	return json.Marshal(shown)
}

// IsTable reports whether a format asks for aligned columns with a header.
func IsTable(format string) bool { return strings.HasPrefix(format, "table") }

// Print prints a line for each item. format is a template, "table", "table TEMPLATE" or "json".
func (l List[T]) Print(p cli.Printer, format string, items []T) error {
	text := strings.Trim(strings.TrimPrefix(format, "table"), " ")
	switch format {
	case "table":
		text = l.table
	case "json":
		text = "{{json .}}"
	}
	t, err := cli.ParseTemplate(strings.NewReplacer(`\t`, "\t", `\n`, "\n").Replace(text))
	if err != nil {
		return err
	}
	var lines strings.Builder
	for _, item := range items {
		line, err := t.Strict(true).Expand(l.row(item, p.Width > 0 && IsTable(format)))
		if err != nil {
			return err
		}
		lines.WriteString(line + "\n")
	}
	if !IsTable(format) {
		return p.Text(lines.String())
	}
	header, err := t.ForTitles().Expand(l.titles())
	if err != nil { // a template that works on values need not work on titles
		header = ""
	}
	const least, gap = 10, 3
	var aligned strings.Builder
	w := tabwriter.NewWriter(&aligned, least, 1, gap, ' ', 0)
	_, err = io.WriteString(w, header+"\n"+lines.String())
	if err := errors.Join(err, w.Flush()); err != nil {
		return err
	}
	return p.Text(aligned.String())
}

// row returns the values of an item. If clean is set, their tabs and line ends become text, so that they cannot forge cells or rows.
func (l List[T]) row(item T, clean bool) row {
	shown := func(text string) string {
		if clean {
			return cli.Clean(text)
		}
		return text
	}
	r := row{}
	for _, f := range l.fields {
		r[f.name] = f.value(item)
		if text, ok := r[f.name].(string); ok {
			r[f.name] = shown(text)
		}
	}
	if l.labels != nil {
		r[labelKey] = func(key string) string { return shown(l.labels(item)[key]) }
	}
	return r
}

func (l List[T]) titles() row {
	r := row{labelKey: func(key string) string {
		return strings.NewReplacer("-", " ", "_", " ").Replace(key[strings.LastIndex(key, ".")+1:])
	}}
	for _, f := range l.fields {
		r[f.name] = f.title
	}
	return r
}

// PrintObjects is Print for objects that all have the type T.
func (l List[T]) PrintObjects(p cli.Printer, format string, objects []kinds.Object) error {
	items := make([]T, len(objects))
	for i, o := range objects {
		items[i] = o.(T) //nolint:errcheck // a list has one kind
	}
	return l.Print(p, format, items)
}
