package past

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/id"
	"holdfast/internal/wire/fielddiff"
)

// The values of a diff are protobuf JSON, in which a size is a quoted number of bytes, and the mode of a file is decimal. This file shows
// them as people write them. The meaning of a value depends on its path.

// readable is withUnits, and also gives IDs and times the form that they have on a terminal.
func (f field) readable(p cli.Printer) field {
	return f.withUnits().mapValues(func(name, text string) string {
		at, err := time.Parse(time.RFC3339, text)
		switch isTime := strings.HasSuffix(name, "At") || name == "timestamp" || name == "nextRun"; {
		case isTime && err == nil:
			return cli.ShortTime(at, p.Now)
		case id.Valid(text) && (strings.HasSuffix(name, "Id") || name == "target"):
			return p.ID(text)
		}
		return ""
	})
}

// withUnits returns a field whose values are meant for people.
func (f field) withUnits() field {
	if f.Path == "schema.json" {
		return f.asLines()
	}
	return f.mapValues(inUnit)
}

// mapValues replaces the values of a field. convert gets the last part of the path, and a value without its quotes. If it returns "", the
// value stays. So do those that belong to users, whose keys may look like any field.
func (f field) mapValues(convert func(name, text string) string) field {
	isStatusOfResource := isBelow(f.Path, "status") && !strings.HasPrefix(f.Path, "status.timestamp") && f.Path != "status.appliedAt"
	if isBelow(f.Path, "value") || isStatusOfResource || strings.HasSuffix(f.Path, "]") {
		return f
	}

	name := f.Path[strings.LastIndex(f.Path, ".")+1:]
	for _, value := range []*json.RawMessage{&f.Old, &f.New} {
		if shown := convert(name, strings.Trim(string(*value), `"`)); shown != "" {
			*value = json.RawMessage(shown)
		}
	}
	return f
}

func inUnit(name, text string) string {
	number, err := strconv.ParseInt(text, 10, 64)
	isNumber := err == nil
	duration, err := time.ParseDuration(text)
	isDuration := err == nil && strings.HasSuffix(text, "s")
	isText := strings.Contains(" name image user hostname dir source target groups stopSignal ", " "+name+" ")

	switch {
	case isText:
		return ""
	case isDuration:
		return display.Duration(duration)
	case !isNumber:
		return ""
	case name == "nanoCpus":
		return display.CPUs(number)
	case (name == "bytes" || strings.HasSuffix(name, "Bytes")) && number >= 0:
		return exactSize(number)
	case name == "mode":
		return fmt.Sprintf("%04o", number)
	}
	return text
}

// exactSize returns a size with a unit only if that loses nothing. Otherwise, two different sizes could look the same.
func exactSize(size int64) string {
	const kibibyte = 1 << 10
	reduced := size
	for reduced >= kibibyte && reduced%kibibyte == 0 {
		reduced /= kibibyte
	}
	if reduced >= kibibyte {
		return fmt.Sprintf("%d B", size)
	}
	return display.Size(size)
}

// asLines returns a field that holds a JSON document, such as a schema, with the lines that differ in place of its values.
func (f field) asLines() field {
	indented := func(value json.RawMessage) []byte {
		var text string
		var b bytes.Buffer
		if json.Unmarshal(value, &text) != nil || json.Indent(&b, []byte(text), "", "  ") != nil {
			return []byte(text)
		}
		return append(b.Bytes(), '\n')
	}

	lines := fielddiff.Lines(indented(f.Old), indented(f.New))
	if len(lines) == 0 { // only the spacing differs, or the documents are too large
		return f
	}
	return field{Path: f.Path, Lines: lines}
}
