package oneoff

import (
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/terminal/cli"
)

func TestPipedInput(t *testing.T) {
	for name, test := range map[string]struct {
		early, late string
		hasProducer bool
		warnings    int
	}{
		"the empty pipe of a CI runner":           {},
		"data that is already there":              {early: "a", warnings: 1},
		"data that arrives during the command":    {late: "a", warnings: 1},
		"a program that has not yet printed data": {hasProducer: true, warnings: 1},
	} {
		t.Run(name, func(t *testing.T) {
			r, w, err := os.Pipe()
			must(t, err)
			defer r.Close()
			producer := exec.Command("sleep", "1000")
			if test.hasProducer {
				producer.Stdout = w
			}
			must(t, producer.Start())

			var notes strings.Builder
			in := input{env: &command.Env{Streams: cli.Streams{In: r, Err: &notes}}}
			for _, data := range []string{test.early, test.late} {
				_, err := w.WriteString(data)
				must(t, err)
				in.check()
			}
			in.checkLast()

			must(t, producer.Process.Kill())
			_, err = producer.Process.Wait()
			must(t, err)
			must(t, w.Close())
			left, err := io.ReadAll(r)
			must(t, err)
			if strings.Count(notes.String(), "warning") != test.warnings || string(left) != test.early+test.late {
				t.Errorf("ctl has printed %q, and has left %q in the pipe", &notes, left)
			}
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
