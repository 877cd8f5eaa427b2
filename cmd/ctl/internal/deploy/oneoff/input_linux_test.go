package oneoff

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestPipedInput(t *testing.T) {
	const commandTime = time.Minute
	for name, test := range map[string]struct {
		arrival          time.Duration // when data arrives, or 0 for never
		hasProducer      bool
		isRefused, fails bool
	}{
		"the empty pipe of a CI runner":        {},
		"a program that never prints":          {hasProducer: true},
		"a program that prints soon":           {arrival: time.Second, hasProducer: true, isRefused: true, fails: true},
		"data that arrives during the command": {arrival: commandTime / 2, fails: true},
		"a program that prints only after it":  {arrival: commandTime + 5*time.Second, hasProducer: true, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			r, w, err := os.Pipe()
			must(t, err)
			defer r.Close()
			defer w.Close()
			producer := exec.Command("sleep", "1000")
			if test.hasProducer {
				producer.Stdout = w
			}
			must(t, producer.Start())
			defer producer.Wait()         //nolint:errcheck // it was killed
			defer producer.Process.Kill() //nolint:errcheck // it is still running

			synctest.Test(t, func(t *testing.T) {
				if test.arrival > 0 {
					time.AfterFunc(test.arrival, func() { w.WriteString("a") }) //nolint:errcheck,gosec // the checks would fail
				}
				in := unusedInput{r}
				before := in.checkBefore(t.Context())
				time.Sleep(commandTime)
				after := in.checkAfter(t.Context())

				if (before != nil) != test.isRefused || (after != nil) != test.fails || hasData(r) != test.fails {
					t.Errorf("got %v and %v, and the pipe still has data: %v", before, after, hasData(r))
				}
			})
		})
	}
}

func TestFileAsInput(t *testing.T) {
	path := filepath.Join(t.TempDir(), "dump")
	must(t, os.WriteFile(path, []byte("a"), 0o600))
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()

	in := unusedInput{file}
	unread := in.checkBefore(t.Context())
	_, err = io.ReadAll(file)
	must(t, err)
	if read := in.checkBefore(t.Context()); unread == nil || read != nil {
		t.Errorf("got %v, and after the file was read %v", unread, read)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
