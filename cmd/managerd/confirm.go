package main

import (
	"bufio"
	"os"
	"strings"

	"golang.org/x/term"

	"holdfast/errkind"
)

// confirm asks a question, unless yes is set, and returns an error if the answer is not yes.
func (p *program) confirm(question string, yes bool) error {
	if yes {
		return nil
	}
	if !term.IsTerminal(int(os.Stdin.Fd())) { //nolint:gosec // a file descriptor
		return errkind.New(errkind.Refused, "cannot ask for confirmation without a terminal: %s", question).
			WithHint("add --yes to skip the confirmation")
	}
	p.printf("%s [y/N] ", question)
	answer, err := bufio.NewReader(os.Stdin).ReadString('\n')
	answer = strings.ToLower(strings.TrimSpace(answer))
	if err != nil || answer != "y" && answer != "yes" {
		return errkind.New(errkind.Refused, "not confirmed, so nothing was done")
	}
	return nil
}
