package main

import (
	"strings"

	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/host/textfile"
)

// readToken returns the token of a flag, or that in the file of FLAG-file, where "-" is the standard input. Space around it does not count.
func readToken(flag, given, file string) (token string, err error) {
	switch {
	case file == "":
		token = strings.TrimPrefix(given, "\uFEFF") // $(cat FILE) keeps the mark
	case given != "":
		return "", errkind.Field(flag, "cannot be used together with %s-file", flag)
	case file == "-":
		token, err = cli.System().ReadSecret("Join token: ")
	default:
		token, err = textfile.Read(file)
	}
	if err != nil {
		return "", errkind.Field(flag+"-file", "cannot read the join token: %v", textfile.Unnamed(err))
	}
	return strings.TrimSpace(token), nil
}
