package gallery

import (
	"fmt"
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/cmd/ctl/internal/root"
)

// hintsParse: every command that a message ends with exists, and takes these flags and arguments.
func hintsParse(r result) error {
	for _, found := range regexp.MustCompile(`(?m): (?:see )?ctl ([^;,()\n]*)`).FindAllStringSubmatch(messagesOf(r), -1) {
		args, err := values.SplitWords(found[1])
		if err != nil {
			return err
		}

		cmd, rest, err := root.New(&command.Env{Clock: time.Now}).Find(args)
		if err == nil {
			cmd.InitDefaultHelpFlag()
			err = cmd.ParseFlags(rest)
		}

		// A hint with placeholders, or with only the command, is for the user to complete.
		isPattern := len(rest) == 0 || regexp.MustCompile(`\b[A-Z]+\b|\[|--help`).MatchString(found[1])
		switch {
		case isOnlyGroup(cmd):
			return fmt.Errorf("%q is no command", found[0])
		case isPattern:
			continue
		case err == nil:
			err = cmd.ValidateArgs(cmd.Flags().Args())
		}
		if err != nil {
			return fmt.Errorf("%q: %w", found[0], err)
		}
	}
	return nil
}

// No story meets every hint, so this test checks the commands and the flags in all texts of the source code.
func TestCommandsInTheSource(t *testing.T) {
	const module = "../../../../.."
	mention := regexp.MustCompile(`(?:: |"|^ +|\n +|\b(?:run|use|see|with|or) )ctl ([a-z][^;,()"\n|&#]*)`)
	ctl, checked := root.New(&command.Env{Clock: time.Now}), 0

	for _, dir := range []string{"cmd", "manager", "client", "internal", "errkind"} {
		err := filepath.WalkDir(filepath.Join(module, dir), func(name string, _ fs.DirEntry, err error) error {
			isProduct := strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") && !strings.Contains(name, "testsupport")
			if err != nil || !isProduct {
				return err
			}

			source, err := os.ReadFile(name)
			for _, text := range stringsIn(source) {
				text = strings.ReplaceAll(text, `the old "ctl `, "") // a command of the release whose data is migrated
				for _, found := range mention.FindAllStringSubmatch(text, -1) {
					checked++
					if err := checkMention(ctl, found[1]); err != nil {
						t.Errorf("%s: ctl %s: %v", name, found[1], err)
					}
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}

	if checked < 200 {
		t.Errorf("found only %d commands", checked)
	}
}

func stringsIn(source []byte) (all []string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), source, nil, 0)
	for _, kind, literal := s.Scan(); kind != token.EOF; _, kind, literal = s.Scan() {
		if text, err := strconv.Unquote(literal); kind == token.STRING && err == nil {
			all = append(all, text)
		}
	}
	return all
}

// checkMention checks the words that follow "ctl" in a text. They may end with a part of the sentence, or in the middle of the command.
func checkMention(cmd *cobra.Command, text string) error {
	text, _, _ = strings.Cut(text, " -- ")
	text, _, _ = strings.Cut(text, ". ")
	words := strings.Fields(strings.TrimSuffix(text, "."))

	for len(words) > 0 && cmd.HasSubCommands() {
		i := slices.IndexFunc(cmd.Commands(), func(sub *cobra.Command) bool { return sub.Name() == words[0] })
		isLiteral := regexp.MustCompile(`^[a-z][a-z-]*$`).MatchString(words[0])
		switch {
		case i >= 0:
			cmd, words = cmd.Commands()[i], words[1:]
			continue
		case !isLiteral, slices.Contains([]string{"as", "on", "with"}, words[0]):
			return nil // the command is filled in, or the sentence is about the program
		case !cmd.HasAvailableLocalFlags() || !cmd.HasParent():
			return fmt.Errorf("%q has no command %q", cmd.CommandPath(), words[0])
		}
		break
	}

	for _, word := range words {
		name, _, _ := strings.Cut(strings.TrimPrefix(word, "--"), "=")
		isFlag := strings.HasPrefix(word, "--") && name != "help" && name != "" && !strings.Contains(name, "%")
		if isFlag && cmd.Flag(name) == nil {
			return fmt.Errorf("%q has no flag --%s", cmd.CommandPath(), name)
		}
	}
	return nil
}
