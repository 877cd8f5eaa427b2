package released

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

// script is a release's test script, rewritten so that it records the results of its commands instead of checking them.
type script struct {
	name     string
	text     []byte
	commands map[int]command // by line
}

// command is a line of a script that runs ctl.
type command struct {
	line int
	text string // the arguments, as the script spells them
	code string // the exit code that the script expects, or anyFailure
}

const anyFailure = "not 0"

func (c command) expects(code int) bool {
	return c.code == strconv.Itoa(code) || c.code == anyFailure && code != 0
}

func readScript(t *testing.T, file string) *script {
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	s := rewrite(data)
	s.name = strings.TrimSuffix(filepath.Base(file), ".txtar")
	if len(s.commands) == 0 {
		t.Fatalf("%s runs no ctl", file)
	}
	return s
}

// withoutObsoleteLines returns the script for today's run.
func (s *script) withoutObsoleteLines(allowed []difference) *script {
	today := *s
	for _, d := range allowed {
		if d.obsolete != "" {
			today.text = bytes.Replace(today.text, []byte("\n"+d.obsolete+"\n"), []byte("\n"), 1)
		}
	}
	return &today
}

// runCtl is the beginning of a line that runs ctl. It goes through a shell, because testscript does not reveal exit codes.
const runCtl = `exec sh -c '"$CTL" "$@"; echo " $?" >&2' ctl `

func rewrite(original []byte) *script {
	var (
		checksProse = regexp.MustCompile(`^(! )?(stdout|stderr|cmp) `)
		runsCtl     = regexp.MustCompile(`^(ctl|exits (\d+)|(! )?exec ctl-process) (.*?)( &(\w+)&)?$`)
		archive     = txtar.Parse(original)
		s           = &script{commands: map[int]command{}}
		background  = map[string]int{} // the lines of running commands, by the name for which the script waits
		lines       []string
	)
	for i, line := range strings.Split(string(archive.Comment), "\n") {
		found := runsCtl.FindStringSubmatch(line)
		switch name, waits := strings.CutPrefix(line, "wait "); {
		case checksProse.MatchString(line):
		case waits:
			lines = append(lines, line, "record "+strconv.Itoa(background[name]))
		case found == nil:
			lines = append(lines, line)
		default:
			c := command{line: i + 1, text: found[4], code: expectedCode(found[2], found[3] != "")}
			s.commands[c.line] = c
			lines = append(lines, runCtl+withLongerTimeouts(withRevisionVariables(c.text))+found[5])
			if name := found[6]; name != "" {
				background[name] = c.line
			} else {
				lines = append(lines, "record "+strconv.Itoa(c.line))
			}
		}
	}
	archive.Comment = []byte(strings.Join(lines, "\n"))
	s.text = txtar.Format(archive)
	return s
}

func expectedCode(given string, mustFail bool) string {
	switch {
	case mustFail:
		return anyFailure
	case given == "":
		return "0"
	}
	return given
}

// withRevisionVariables replaces the revisions in the arguments of a command. The scripts were written for an empty store, in which the
// first change has revision 1. A real manager has made changes of its own by then, so run.record sets $REVISION_1 to that of the script.
func withRevisionVariables(args string) string {
	flags := "revision|after"
	if isAboutRevisions := regexp.MustCompile(`^(diff|watch|(service|secret|config|resource) diff) `); isAboutRevisions.MatchString(args) {
		flags += "|from|to" // elsewhere, these name versions or releases
	}
	return regexp.MustCompile(`(--(?:`+flags+`)) (\d\d?)( |$)`).ReplaceAllString(args, "$1 $$REVISION_$2$3")
}

// withLongerTimeouts replaces the timeouts that were chosen for a store in memory. A real manager on a busy machine may take longer.
func withLongerTimeouts(args string) string {
	return strings.NewReplacer("--timeout 500ms", "--timeout 3s", "--timeout 1s", "--timeout 3s").Replace(args)
}

func TestRewrite(t *testing.T) {
	s := rewrite([]byte(`ctl diff --from 3 --to 2020-02-28
stdout x
! stderr y
exits 6 stack diff --from 1 shop
! exec ctl-process stack deploy shop &deploy&
outcome shop.1
wait deploy
-- file --
ctl stays
`))
	want := runCtl + "diff --from $REVISION_3 --to 2020-02-28\nrecord 1\n" +
		runCtl + "stack diff --from 1 shop\nrecord 4\n" +
		runCtl + "stack deploy shop &deploy&\noutcome shop.1\nwait deploy\nrecord 5\n-- file --\nctl stays\n"
	if got := string(s.text); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if !s.commands[1].expects(0) || !s.commands[4].expects(6) || !s.commands[5].expects(2) || s.commands[5].expects(0) {
		t.Errorf("the commands are %v", s.commands)
	}
}
