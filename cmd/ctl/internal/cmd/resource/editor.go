package resource

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strings"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/internal/cli"
)

// findEditor returns the command that edits the file whose name is appended to it.
func findEditor(env *command.Env) ([]string, error) {
	visual, _ := env.Lookup("VISUAL")
	editor, _ := env.Lookup("EDITOR")
	line := cmp.Or(strings.TrimSpace(visual), strings.TrimSpace(editor))

	switch {
	case line == "" && !env.Streams.InIsTerminal():
		return nil, &cli.UsageError{Msg: "there is no terminal for an editor", Hint: "set $EDITOR, or use: ctl resource patch"}
	case line == "":
		return []string{"vi"}, nil
	case runtime.GOOS == "windows": // it has no sh
		words, err := values.SplitWords(line)
		if err != nil {
			return nil, cli.Usagef("the editor in $VISUAL or $EDITOR is not a valid command: %v", err)
		}
		return words, nil
	case line == ":" || strings.ContainsAny(line, shellSyntax):
		return []string{"/bin/sh", "-c", line + ` "$@"`, line}, nil
	}
	return []string{line}, nil
}

// shellSyntax has the characters for which git runs an editor with the shell. Users write $EDITOR so that it works there.
const shellSyntax = "|&;<>()$`\\\"' \t\n*?[#~=%"

// writeDraft writes a temporary file that only the user can read, and returns its name.
func writeDraft(env *command.Env, text string) (string, error) {
	dir, _ := env.Lookup("TMPDIR")
	f, err := os.CreateTemp(dir, "ctl-edit-*.yml")
	if err != nil {
		return "", err
	}

	_, err = f.WriteString(text)
	return f.Name(), errors.Join(err, f.Close())
}

func removeDraft(env *command.Env, file string) {
	if err := os.Remove(file); err != nil {
		env.Notef("warning: %v", err)
	}
}

// runEditor lets the user edit a file.
func runEditor(env *command.Env, editor []string, file string) error {
	cmd := exec.Command(editor[0], slices.Concat(editor[1:], []string{file})...) //nolint:gosec // only the user ends the user's editor
	cmd.Env = env.Environ
	cmd.Stdin, cmd.Stdout, cmd.Stderr = env.Streams.In, env.Streams.Out, env.Streams.Err
	if !cli.IsTerminal(env.Streams.Out) { // a script reads the result from there
		cmd.Stdout = env.Streams.Err
	}

	// Some editors use the key that interrupts, and ctl gets that signal too. It must not end ctl, which has yet to store the edit.
	interrupts := make(chan os.Signal, 1)
	signal.Reset(os.Interrupt)
	signal.Notify(interrupts, os.Interrupt)
	defer signal.Stop(interrupts)

	if err := cmd.Run(); err != nil {
		return fmt.Errorf("the editor has failed: %w", err)
	}
	return nil
}
