package display

import (
	"strings"
	"unicode"
)

// Sentence gives a line of an explanation a capital letter and a period. It leaves a first word alone that may be a name, such as web.1.
func Sentence(line string) string {
	first, _, _ := strings.Cut(line, " ")
	isPlainWord := first != "" && !strings.ContainsFunc(first, func(r rune) bool { return r > unicode.MaxASCII || !unicode.IsLower(r) })
	if isPlainWord {
		line = strings.ToUpper(line[:1]) + line[1:]
	}
	return WithPeriod(line)
}

// WithPeriod ends a sentence, unless it ends with a command. People would copy the period with that.
func WithPeriod(sentence string) string {
	if sentence == "" || strings.ContainsAny(sentence[len(sentence)-1:], ".:?!") || FinalCommand(sentence) != "" {
		return sentence
	}
	return sentence + "."
}

// FinalCommand returns the command with which a text ends, as in "to see why: ctl service why web". It returns "" if there is none.
func FinalCommand(text string) string {
	colon := strings.LastIndex(text, ": ")
	if colon < 0 {
		return ""
	}

	rest := strings.TrimPrefix(text[colon+len(": "):], "see ")
	program, _, _ := strings.Cut(rest, " ")
	isCommand := program == "ctl" || program == "managerd" || program == "docker"
	if !isCommand || strings.Contains(rest, ". ") || strings.HasSuffix(rest, ")") {
		return ""
	}
	return rest
}

// OneLine joins sentences for a message that has only one line.
func OneLine(sentences []string) string {
	clauses := make([]string, len(sentences))
	for i, s := range sentences {
		clauses[i] = strings.TrimSuffix(s, ".")
	}
	return strings.Join(clauses, "; ")
}
