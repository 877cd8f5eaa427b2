package compose

import (
	"errors"
	"strings"

	"github.com/compose-spec/compose-go/v2/template"
)

// Errors for a $ that is not valid. They do not contain the surrounding text, which may be a password.
var (
	errOpenBrace = errors.New("${ is not closed; a literal $ is written $$")
	errBadName   = errors.New("a $ or ${ is not followed by a variable's name; a literal $ is written $$")
)

// substitution replaces $VAR, ${VAR} and Compose's forms with a default value. Like `docker
// stack deploy`, it does not replace variables in the default value itself.
type substitution struct {
	report  *report
	project *projectName // may be nil
}

func (s *substitution) substitute(text string, get template.Mapping) (string, error) {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(text, "$")
		out.WriteString(before)
		if !found {
			return out.String(), nil
		}
		text = after
		switch n := nameLength(text); {
		case strings.HasPrefix(text, "$"):
			out.WriteByte('$')
			text = text[1:]
		case strings.HasPrefix(text, "{"):
			end := closingBrace(text)
			if end < 0 {
				return "", errOpenBrace
			}
			value, err := s.braced(text[1:end], get)
			if err != nil {
				return "", err
			}
			out.WriteString(value)
			text = text[end+1:]
		case n > 0:
			out.WriteString(s.value(text[:n], get))
			text = text[n:]
		default:
			return "", errBadName
		}
	}
}

// braced returns the value for the text between ${ and }.
func (s *substitution) braced(body string, get template.Mapping) (string, error) {
	n := nameLength(body)
	if n == 0 {
		return "", errBadName
	}
	name, rest := body[:n], body[n:]
	if rest == "" {
		return s.value(name, get), nil
	}
	rest, notEmpty := strings.CutPrefix(rest, ":")
	if rest == "" || !strings.Contains("-+?", rest[:1]) {
		return "", errBadName
	}
	operator, word := rest[0], rest[1:]
	value, present := s.project.lookUp(name, get)
	if !present && operator == '?' {
		value, present = get(name) // the project's name is never missing
	}
	present = present && (value != "" || !notEmpty)
	switch {
	case operator == '+' && !present:
		return "", nil
	case operator != '+' && present:
		return value, nil
	case operator == '?':
		return "", &template.MissingRequiredError{Variable: name, Reason: word}
	}
	if strings.Contains(word, "$") {
		s.report.literal(name)
	}
	return word, nil
}

func (s *substitution) value(name string, get template.Mapping) string {
	value, ok := s.project.lookUp(name, get)
	if !ok {
		value, ok = get(name) // without a default, the project's name is the stack's
	}
	if !ok {
		s.report.unset(name)
	}
	return value
}

// nameLength returns the length of the variable name at the start of text, or 0.
func nameLength(text string) int {
	for i, c := range []byte(text) {
		letter := c == '_' || 'a' <= c|0x20 && c|0x20 <= 'z'
		if !letter && (i == 0 || c < '0' || c > '9') {
			return i
		}
	}
	return len(text)
}

// closingBrace returns the index of the brace that closes the one at the start of text, or -1.
func closingBrace(text string) int {
	open := 0
	for i, c := range []byte(text) {
		switch c {
		case '{':
			open++
		case '}':
			open--
			if open == 0 {
				return i
			}
		}
	}
	return -1
}
