package compose

import (
	"errors"
	"fmt"
	"strings"
)

// splitCommands splits commands that are written as one string into lists. compose-go would
// drop everything after the first ; & | < or >.
func splitCommands(model map[string]any) error {
	for key, service := range mappings(model, "services") {
		for _, name := range []string{"command", "entrypoint"} {
			text, ok := service[name].(string)
			if !ok {
				continue
			}
			words, err := splitWords(text)
			if err != nil {
				return fmt.Errorf("services.%s.%s: %w", key, name, err)
			}
			service[name] = words
		}
	}
	return nil
}

// splitWords splits a command at white space, like `docker stack deploy`. Quotes, backslashes
// and comments have their meaning in a shell; everything else is literal.
func splitWords(text string) ([]any, error) {
	words := []any{}
	var (
		word                     strings.Builder
		quote                    rune
		inWord, escaped, comment bool
	)
	for _, c := range text + "\n" {
		switch {
		case comment:
			comment = c != '\n'
		case escaped:
			word.WriteRune(c)
			escaped = false
		case c == '\\' && quote != '\'':
			inWord, escaped = true, true
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(c)
		case c == '"' || c == '\'':
			inWord, quote = true, c
		case strings.ContainsRune(" \t\r\n", c):
			if inWord {
				words = append(words, word.String())
				word.Reset()
			}
			inWord = false
		case c == '#' && !inWord:
			comment = true
		default:
			inWord = true
			word.WriteRune(c)
		}
	}
	if inWord { // not ended by the newline that was added to the text
		return nil, errors.New("the command has unclosed quotes, or ends with a backslash")
	}
	return words, nil
}
