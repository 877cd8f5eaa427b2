package gallery

import (
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/cmd/lock"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/root"
	"holdfast/internal/cli"
)

func TestMain(m *testing.M) {
	lock.RunKeeper()
	time.Local = time.UTC

	// The first use of signals starts a goroutine of the runtime, which crashes the process if it belongs to the bubble of a story.
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt)
	signal.Stop(signals)

	os.Exit(m.Run())
}

func TestGallery(t *testing.T) {
	var mu sync.Mutex
	played := map[form][]result{}
	keep := func(s *stage) {
		mu.Lock()
		defer mu.Unlock()
		played[s.form] = append(played[s.form], s.results...)
	}

	// The real managers mostly wait, so all stories play at once.
	var stories sync.WaitGroup
	for _, f := range storyForms {
		stories.Go(func() {
			t.Run("site "+f.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { keep(hang(playSite(t, f))) })
			})
		})
		stories.Go(func() {
			t.Run("managers "+f.String(), func(t *testing.T) { keep(hang(playManagers(t, f))) })
		})
	}
	stories.Wait()

	if !t.Failed() {
		checkAllCommandsAreUsed(t, played[pictured])
		checkSameChanges(t, played[asJSON], played[asYAML])
	}
}

// hang compares the chapters of a story with the files in testdata, if it was played in their form.
func hang(s *stage) *stage {
	if s.form != pictured {
		return s
	}

	for chapter, entries := range s.chapters {
		var text strings.Builder
		for _, e := range entries {
			text.WriteString(e.String())
		}
		got, file := s.retouch(strings.TrimSuffix(text.String(), "\n")), filepath.Join("testdata", chapter+".txt")

		if os.Getenv("UPDATE_GALLERY") != "" {
			if err := os.WriteFile(file, []byte(got), 0o600); err != nil {
				s.t.Fatal(err)
			}
		}
		want, err := os.ReadFile(file)
		if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(got, "\n")); diff != "" || err != nil {
			s.t.Errorf("%s differs (%v); to write it anew, set UPDATE_GALLERY=1:\n%s", file, err, diff)
		}
	}
	return s
}

func (e entry) String() string {
	if e.remark != "" {
		return "# " + e.remark + "\n\n"
	}

	text := strings.TrimSpace("$ ctl "+e.result.line) + "\n" + e.result.screen
	if e.result.code != 0 {
		text += fmt.Sprintf("[exit code %d]\n", e.result.code)
	}
	return text + "\n"
}

func checkAllCommandsAreUsed(t *testing.T, results []result) {
	var walk func(cmd *cobra.Command)
	walk = func(cmd *cobra.Command) {
		path := strings.TrimPrefix(cmd.CommandPath(), "ctl ")
		isUsed := slices.ContainsFunc(results, func(r result) bool { return r.path == path && r.code != cli.ExitUsage })
		if cmd.HasParent() && cmd.IsAvailableCommand() && !isOnlyGroup(cmd) && !isUsed {
			t.Errorf("no story uses %q", cmd.CommandPath())
		}
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
	}
	walk(root.New(&command.Env{Clock: time.Now}))
}
