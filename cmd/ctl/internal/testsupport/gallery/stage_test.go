package gallery

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/cmd/ctl/internal/root"
	"holdfast/holdfasttest"
	"holdfast/internal/cli"
)

// A form is a way to run a command: on a terminal or in a pipe, and with or without -o.
type form struct {
	width  int // 0 for a pipe
	output string
}

func (f form) String() string {
	place := "in a pipe"
	if f.width > 0 {
		place = fmt.Sprintf("at %d columns", f.width)
	}
	return strings.TrimSuffix(place+" with -o "+f.output, " with -o ")
}

const template = "go-template=expanded"

var (
	pictured = form{width: 80} // the form of the files in testdata
	inPipe   = form{}
	asJSON   = form{output: "json"}
	asYAML   = form{output: "yaml"}
	asNames  = form{output: "name"}

	// A change cannot be repeated, so the whole story is played in each of these forms.
	storyForms = []form{pictured, {width: 120}, inPipe, asJSON, asYAML, asNames, {output: template}}
	// A command that only reads is run in all forms within one story.
	readForms = append(slices.Clone(storyForms), form{output: "wide"}, form{120, "wide"}, form{80, "json"}, form{80, "yaml"})
)

// A result is what one command has done.
type result struct {
	line           string
	form           form
	path           string // of the command, such as "service ls"
	stdout, stderr string
	screen         string // both streams, as a terminal shows them in the end
	code           int
}

// A stage plays a story in one form.
type stage struct {
	t       *testing.T
	form    form
	dir     string
	environ []string
	dial    func(context.Context, string) (net.Conn, error) // nil for real managers

	ids sync.Map // of all objects that the cluster has had

	chapter  string
	chapters map[string][]entry
	results  []result // of the story's own form
}

// An entry is a part of a chapter: a remark, or a command.
type entry struct {
	remark string
	result result
}

func newStage(t *testing.T, f form) *stage {
	dir := holdfasttest.Dir(t)
	// No command may reach the engine or the configuration of this machine.
	environ := []string{
		"HOME=" + dir, "XDG_CONFIG_HOME=" + dir, "DOCKER_CONFIG=" + dir, "DOCKER_HOST=unix://" + dir + "/docker.sock", "CTL_RESOLVE_IMAGE=never",
	}
	return &stage{t: t, form: f, dir: dir, environ: environ, chapters: map[string][]entry{}}
}

func (s *stage) begin(chapter string) { s.chapter = chapter }

// say adds a remark about the next step to the chapter.
func (s *stage) say(remark string) {
	s.chapters[s.chapter] = append(s.chapters[s.chapter], entry{remark: remark})
}

// write makes a file in the directory that $DIR stands for.
func (s *stage) write(name, content string) {
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// change runs commands that change something, or take time. Each must exit with the code.
func (s *stage) change(code int, lines ...string) {
	s.t.Helper()
	for _, line := range lines {
		s.settle()
		s.record(s.run(line, s.form), code)
	}
}

// read runs commands that change nothing, in all forms. Each must exit with the code. Only one of the stories needs to do that.
func (s *stage) read(code int, lines ...string) {
	s.t.Helper()
	if s.form != pictured {
		return
	}

	for _, line := range lines {
		s.settle()
		results := map[form]result{}
		for _, f := range readForms {
			results[f] = s.run(line, f)
			checkLaws(s.t, results[f])
		}
		s.record(results[pictured], code)
		checkSameDocuments(s.t, results[asJSON], results[asYAML], s.dial != nil)
		if strings.HasSuffix(results[pictured].path, " ls") && code == 0 && s.dial != nil {
			s.checkList(results)
		}
	}
}

// meanwhile runs a command that lasts while the story goes on. The returned function interrupts it.
func (s *stage) meanwhile(line string) (interrupt func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	done := make(chan result)
	go func() { done <- s.runUntil(ctx, line, s.form) }()
	time.Sleep(time.Second)

	return func() {
		cancel()
		s.say("This command has been running since before the last steps, and is interrupted now.")
		s.record(<-done, 0)
	}
}

// interruptAfter runs a command until it has printed a text. With real managers on a busy machine, that can take many seconds.
func (s *stage) interruptAfter(line, text string) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()

	watched := &screen{onWrite: func(all string) {
		if strings.Contains(all, text) {
			cancel()
		}
	}}
	s.say("This command runs until it is interrupted.")
	r := s.runOn(ctx, watched, line, s.form)
	if !strings.Contains(r.screen, text) {
		s.t.Errorf("ctl %s, %v: it has not printed %q:\n%s", line, s.form, text, r.screen)
	}
	s.record(r, 0)
}

// settle lets a simulated manager finish with what the last command has begun.
func (s *stage) settle() {
	if s.dial != nil {
		synctest.Wait()
	}
}

func (s *stage) record(r result, code int) {
	s.t.Helper()
	if r.code != code {
		s.t.Errorf("ctl %s, %v: exit code %d, want %d:\n%s", r.line, r.form, r.code, code, r.screen)
	}
	checkLaws(s.t, r)
	s.results = append(s.results, r)
	s.chapters[s.chapter] = append(s.chapters[s.chapter], entry{result: r})
}

func (s *stage) run(line string, f form) result { return s.runUntil(s.t.Context(), line, f) }

func (s *stage) runUntil(ctx context.Context, line string, f form) result {
	return s.runOn(ctx, &screen{}, line, f)
}

func (s *stage) runOn(ctx context.Context, shared *screen, line string, f form) result {
	args, err := values.SplitWords(strings.ReplaceAll(line, "$DIR", s.dir))
	if err != nil {
		s.t.Errorf("%s: %v", line, err)
	}

	stdout, stderr := &stream{screen: shared}, &stream{screen: shared}
	streams := cli.Streams{In: strings.NewReader(""), Out: stdout, Err: stderr}
	if f.width > 0 {
		streams.Out, streams.Err = terminal{stdout, f.width}, terminal{stderr, f.width}
	}

	if last := len(args) - 1; last >= 0 && strings.HasPrefix(args[last], ">") { // no story reads the file
		args, streams.Out = args[:last], io.Discard
	}

	ctl := root.New(&command.Env{Streams: streams, Environ: s.environ, Clock: time.Now, Dial: s.dial})
	cmd, _, _ := ctl.Find(args)
	path := strings.TrimPrefix(strings.TrimPrefix(cmd.CommandPath(), "ctl"), " ")

	// The flag goes right after the command, because what follows may be for another program.
	choosesForm := func(arg string) bool {
		return slices.Contains([]string{"-o", "-q", "--format", "--pretty", "--help"}, arg)
	}
	if slices.ContainsFunc(args, choosesForm) || isOnlyGroup(cmd) || !cmd.HasParent() {
		f.output = ""
	} else if f.output != "" {
		args = slices.Insert(args, len(strings.Fields(path)), "--output", f.output)
	}

	ctl.SetArgs(append([]string{}, args...)) // for nil, cobra takes the arguments of the test
	err = ctl.ExecuteContext(ctx)
	cli.Report(streams.Err, err)
	return result{
		line: line, form: f, path: path, code: cli.ExitCode(err),
		stdout: stdout.text.String(), stderr: stderr.text.String(), screen: shared.String(),
	}
}

func isOnlyGroup(cmd *cobra.Command) bool {
	return cmd.HasSubCommands() && !cmd.HasAvailableLocalFlags()
}

// A screen has the lines of both streams, without those that were erased.
type screen struct {
	mu      sync.Mutex
	text    string
	onWrite func(all string) // may be nil
}

func (s *screen) String() string {
	var lines []string
	erase := regexp.MustCompile(`^\x1b\[(\d+)A\x1b\[J`)
	for line := range strings.Lines(s.text) {
		for found := erase.FindStringSubmatch(line); found != nil; found = erase.FindStringSubmatch(line) {
			up, _ := strconv.Atoi(found[1])
			lines, line = lines[:max(0, len(lines)-up)], line[len(found[0]):]
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "")
}

type stream struct {
	screen *screen
	text   strings.Builder
}

func (s *stream) Write(p []byte) (int, error) {
	s.screen.mu.Lock()
	defer s.screen.mu.Unlock()
	s.screen.text += string(p)
	if s.screen.onWrite != nil {
		s.screen.onWrite(s.screen.text)
	}
	return s.text.Write(p)
}

// A terminal is a stream that implements cli.Screen.
type terminal struct {
	*stream
	width int
}

func (t terminal) Size() (width, height int) { return t.width, 60 }
