package listing

import (
	"github.com/spf13/pflag"

	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/selector"
)

// Selector is the flag --selector.
type Selector struct{ text string }

// AddFlag adds --selector.
func (s *Selector) AddFlag(fs *pflag.FlagSet) {
	fs.StringVarP(&s.text, "selector", "l", "",
		"only include objects whose labels and fields match `SELECTOR`, such as 'tier=front, env in (test,prod), !old, .name!=web'")
}

// Text returns the selector for a request. It checks the syntax only: managers check that the fields exist.
func (s *Selector) Text() (string, error) {
	if _, err := selector.Parse(s.text); err != nil {
		return "", &cli.UsageError{Msg: "--" + err.Error(), Hint: errkind.Hint(err)}
	}
	return s.text, nil
}
