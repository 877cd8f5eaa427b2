package command

import (
	"fmt"
	"strings"

	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

// A command that changes something has two readers. A script gets the ID or the name on standard output, as it always has. People get one
// sentence on standard error, and on a terminal only that.

// Donef confirms a change in one sentence. -q and the formats for programs leave it out.
func (e *Env) Donef(format string, args ...any) {
	if e.HumanOutput() {
		e.Notef(format, args...)
	}
}

// OnlyConfirms reports whether the sentence of Donef is all that a command prints about a change.
func (e *Env) OnlyConfirms() bool {
	return e.Printer().Format == "" && e.Printer().Fits() && cli.IsTerminal(e.Streams.Err)
}

// PrintChanged prints an object that a command has created or changed, by default its ID. The caller confirms the change.
func PrintChanged(env *Env, k *kinds.Kind, o kinds.Object) error {
	if env.OnlyConfirms() {
		return nil
	}
	return cli.PrintCreated(env.Printer(), ViewOf(k), k.Redact(o))
}

// PrintDone is PrintChanged, followed by a sentence. In its format, %s stands for the kind and the name, as in "Updated %s."
func PrintDone(env *Env, k *kinds.Kind, o kinds.Object, sentence string, args ...any) error {
	if err := PrintChanged(env, k, o); err != nil {
		return err
	}
	env.Donef(sentence, append([]any{Subject(k, o)}, args...)...)
	return nil
}

// PrintCreated is PrintDone for a new object.
func PrintCreated(env *Env, k *kinds.Kind, o kinds.Object) error {
	return PrintDone(env, k, o, "Created %s.")
}

// PrintLineOrObject is for a command whose result has always been a sentence on standard output. With -o, it prints the object instead.
func PrintLineOrObject(env *Env, k *kinds.Kind, o kinds.Object, format string, args ...any) error {
	if env.output.Format != "" {
		return PrintChanged(env, k, o)
	}
	return env.Printf("%s", cli.Clean(fmt.Sprintf(format, args...)))
}

// PrintName is PrintDone for something of which scripts get only the name. In the sentence, %s stands for that name.
func (e *Env) PrintName(name, sentence string) error {
	if !e.OnlyConfirms() {
		if err := e.Printf("%s", cli.Clean(name)); err != nil {
			return err
		}
	}
	e.Donef(sentence, name)
	return nil
}

// Subject returns how a sentence refers to an object, such as "service web".
func Subject(k *kinds.Kind, o kinds.Object) string {
	name := strings.TrimSuffix(FullName(k, o), "."+o.GetID()) // that of a task ends with its ID
	switch {
	case k.Single:
		return "the " + k.Noun
	case name == "":
		return k.Noun + " " + o.GetID()
	default:
		return k.Noun + " " + name
	}
}
