package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"holdfast/internal/cli/yamltext"
)

const templatePrefix = "go-template="

// Output is the flag -o. YAML and templates are made from JSON, so for a command they are the format JSON.
type Output struct {
	Format Format
	Style
}

// Style says how a format is varied.
type Style struct {
	Wide     bool      // a table has more columns, and is not cut
	YAML     bool      // JSON is printed as YAML
	Template *Template // JSON is given to this template
}

// Outputs returns the values that -o accepts. The last one is followed by a template.
func Outputs() []string {
	return []string{string(Table), "wide", string(JSON), "yaml", string(Name), templatePrefix}
}

// Set implements pflag.Value.
func (o *Output) Set(s string) error {
	if text, ok := strings.CutPrefix(s, templatePrefix); ok {
		t, err := ParseTemplate(text)
		*o = Output{JSON, Style{Template: t}}
		return err
	}
	switch f := Format(s); f {
	case Table, JSON, Name:
		*o = Output{Format: f}
	case "wide":
		*o = Output{Table, Style{Wide: true}}
	case "yaml":
		*o = Output{JSON, Style{YAML: true}}
	default:
		return fmt.Errorf("must be one of %sTEMPLATE", strings.Join(Outputs(), ", "))
	}
	return nil
}

// String implements pflag.Value.
func (o *Output) String() string { return string(o.Format) }

// Type implements pflag.Value.
func (o *Output) Type() string { return "FORMAT" }

// document prints JSON in the printer's style. One of a stream is on one line, or for YAML after a line that separates it.
func (p Printer) document(data []byte, stream bool) error {
	var b bytes.Buffer
	var err error
	switch {
	case p.Template != nil:
		text, err := p.Template.ExpandJSON(data)
		if err != nil || text == "" {
			return err
		}
		return p.Text(strings.TrimSuffix(text, "\n") + "\n")
	case p.YAML:
		data, err = yamltext.FromJSON(data)
		if stream {
			b.WriteString("---\n")
		}
		b.Write(bytes.TrimSuffix(data, []byte("\n")))
	case stream:
		err = json.Compact(&b, data)
	default:
		err = json.Indent(&b, bytes.TrimSpace(data), "", "  ")
	}
	if err != nil {
		return err
	}
	b.WriteByte('\n')
	_, err = b.WriteTo(p.Out)
	return err
}

// Text prints what a template has made of untrusted data: to a pipe as it is, to a terminal with escapes as text.
func (p Printer) Text(text string) error {
	if p.Width > 0 {
		lines := strings.Split(text, "\n")
		for i, line := range lines {
			cells := strings.Split(line, "\t")
			for j, cell := range cells {
				cells[j] = Clean(cell)
			}
			lines[i] = strings.Join(cells, "\t")
		}
		text = strings.Join(lines, "\n")
	}
	_, err := io.WriteString(p.Out, text)
	return err
}
