package display

import (
	"regexp"
	"strings"
)

// ShellWord returns a word of a command that is printed for people to paste into a shell.
func ShellWord(word string) string {
	if regexp.MustCompile(`^[\w@%+=:,./-]+$`).MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// ShellFile is Quote for a file that is an argument, which must not look like a flag.
func ShellFile(name string) string {
	if strings.HasPrefix(name, "-") {
		name = "./" + name
	}
	return ShellWord(name)
}
