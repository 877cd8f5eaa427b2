package command

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"holdfast/internal/cli"
)

// Question is about something that a command does only with consent. One law holds for all questions: what ctl asks on a terminal, it
// refuses without one, unless --yes answers it.
type Question struct {
	// Name is what --yes=NAME answers. The command must pass it to AddYes.
	Name string
	// Causes say what would happen, one line each. Without a cause, there is nothing to ask.
	Causes []string
	// Prompt is the question on a terminal.
	Prompt string
	// WayOut says how to reach the goal without the harm. It may be empty.
	WayOut string
	// IsShown is set if the command has printed the details, so that only a refusal needs the causes.
	IsShown bool
	// IsRemoval is set if the user has asked for this very removal. A script then needs no --yes.
	IsRemoval bool
}

// CauseIf returns the Causes of a question that has at most one.
func CauseIf(applies bool, cause string) []string {
	if !applies {
		return nil
	}
	return []string{cause}
}

// AddYes adds --yes to a command that asks the questions with these names.
func (e *Env) AddYes(fs *pflag.FlagSet, names ...string) {
	usage := "do not ask for confirmation; --yes=NAME answers only one of the questions " + strings.Join(names, ", ")
	if len(names) == 1 {
		usage = "do not ask for confirmation, like --yes=" + names[0]
	}
	fs.VarPF(&yesFlag{env: e, names: names}, "yes", "y", usage).NoOptDefVal = "true"
}

// yesFlag is a boolean flag that also takes the names of questions.
type yesFlag struct {
	env   *Env
	names []string
}

func (f *yesFlag) Set(list string) error {
	for name := range strings.SplitSeq(list, ",") {
		switch {
		case name == "true", name == "1":
			f.env.answered = append(f.env.answered, f.names...)
		case name == "false", name == "0":
			f.env.answered = nil
		case slices.Contains(f.names, name):
			f.env.answered = append(f.env.answered, name)
		default:
			return fmt.Errorf("the questions of this command are: %s", strings.Join(f.names, ", "))
		}
	}
	return nil
}

func (f *yesFlag) String() string   { return "false" }
func (f *yesFlag) Type() string     { return "bool" }
func (f *yesFlag) IsBoolFlag() bool { return true }

// IsAnswered reports whether --yes answers the question with a name.
func (e *Env) IsAnswered(name string) bool { return slices.Contains(e.answered, name) }

// Warn prints the causes of questions without asking them, as a dry run does.
func (e *Env) Warn(questions ...Question) {
	for _, q := range questions {
		if q.IsShown {
			continue
		}
		for _, cause := range q.Causes {
			e.Notef("warning: %s", cause)
		}
	}
}

// Agree is Ask while a command runs. The time for an answer does not count towards --timeout, so the command must continue with the
// returned context. The caller must call cancel, even after an error.
func (e *Env) Agree(ctx context.Context, questions ...Question) (_ context.Context, cancel context.CancelFunc, _ error) {
	if !e.Streams.InIsTerminal() || !slices.ContainsFunc(questions, e.isOpen) {
		return ctx, func() {}, e.Ask(ctx, questions...)
	}

	err := e.Ask(withoutTimeout(ctx), questions...)
	ctx, cancel = e.RestartTimeout(ctx)
	return ctx, cancel, err
}

// Ask returns nil if the user agrees to all questions, or has done so with --yes.
func (e *Env) Ask(ctx context.Context, questions ...Question) error {
	if err := e.refuse(questions); err != nil {
		return err
	}

	for _, q := range questions {
		e.Warn(q)
		if !e.isOpen(q) || !e.Streams.InIsTerminal() {
			continue
		}
		if q.WayOut != "" {
			e.Notef("%s", q.WayOut)
		}
		if err := e.readAnswer(ctx, q.Prompt+" [y/N] "); err != nil {
			return err
		}
	}
	return nil
}

func (e *Env) isOpen(q Question) bool { return len(q.Causes) > 0 && !e.IsAnswered(q.Name) }

// refuse fails if there are open questions, but no terminal. It names all of them, so that a pipeline does not meet them one by one.
func (e *Env) refuse(questions []Question) error {
	var causes, hints, names []string
	for _, q := range questions {
		if !e.isOpen(q) || q.IsRemoval || e.Streams.InIsTerminal() {
			continue
		}
		causes = append(causes, q.Causes...)
		names = append(names, q.Name)
		if q.WayOut != "" {
			hints = append(hints, q.WayOut)
		}
	}
	if len(names) == 0 {
		return nil
	}

	hints = append(hints, "to confirm without a terminal, add --yes="+strings.Join(names, ","))
	return &cli.UsageError{Msg: "this needs confirmation: " + strings.Join(causes, "; "), Hint: strings.Join(hints, "; ")}
}

// errDeclined is the error of a command whose user did not want to change anything.
var errDeclined = errors.New("nothing was changed")

// readAnswer returns nil if the user answers a prompt with yes.
func (e *Env) readAnswer(ctx context.Context, prompt string) error {
	if _, err := io.WriteString(e.Streams.Err, prompt); err != nil {
		return err
	}
	answer := make(chan string, 1)
	go func() { // a read from a terminal cannot be interrupted, and no answer means no
		line, _ := bufio.NewReader(e.Streams.In).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case text := <-answer:
		if text == "y" || text == "yes" {
			return nil
		}
		return errDeclined
	case <-ctx.Done():
		return ctx.Err()
	}
}
