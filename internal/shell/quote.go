// Package shell quotes the words of commands that are printed for people to paste.
package shell

import (
	"regexp"
	"strings"
)

// Quote returns a word of a command that is printed for people to paste into a shell.
func Quote(word string) string {
	if regexp.MustCompile(`^[\w@%+=:,./-]+$`).MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// QuoteFile is Quote for a file that is an argument, which must not look like a flag.
func QuoteFile(name string) string {
	if strings.HasPrefix(name, "-") {
		name = "./" + name
	}
	return Quote(name)
}
