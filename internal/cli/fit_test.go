package cli_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cli"
	"holdfast/internal/cli/holds"
)

// headings declares the columns of the tests. Any other title holds text.
func headings(titles ...string) (all []cli.Heading) {
	contents := map[string]holds.Content{
		"ID": holds.ID, "NAME": holds.Name | holds.Essential, "WHEN": holds.Time, "IMAGE": holds.Image, "MESSAGE": holds.Message,
		"FAILURE": holds.Sentence, "ERROR": holds.Sentence, "STATUS": holds.Essential, "STATE": holds.Essential,
	}
	for _, title := range titles {
		all = append(all, cli.Heading{Title: title, Holds: contents[title], Fit: cli.Fit{Optional: title == "ID"}})
	}
	return all
}

func TestFit(t *testing.T) {
	const id = "0123456789abcdefghijklmno"
	for name, c := range map[string]struct {
		width int
		table string // cells are separated by |
		want  string
	}{
		"a pipe gets everything":     {0, "ID|NAME\n" + id + "|web", "ID" + strings.Repeat(" ", 26) + "NAME\n" + id + "   web\n"},
		"IDs are short at any width": {200, "ID|NAME\n" + id + "|web", "ID             NAME\n0123456789ab   web\n"},
		"times keep their seconds": {
			200, "WHEN|WHO\n2024-03-05T10:00:07Z|jane\n2020-03-05T10:00:07Z|jane",
			"WHEN               WHO\nMar 05 10:00:07    jane\n2020-03-05 10:00   jane\n",
		},
		"an image loses its registry, and a name nothing": {
			40, "NAME|IMAGE\nshop_backend_worker.12|registry.example/shop/worker:1.2.3",
			"NAME                    IMAGE\nshop_backend_worker.12  worker:1.2.3\n",
		},
		"a message and a failure go below": {
			18, "NAME|MESSAGE|FAILURE\nweb|commit 1a2b3c4|its tasks exit", "NAME\nweb\n  message: commit\n  1a2b3c4\n  its tasks exit\n",
		},
		"a title or a cell alone decides nothing": {
			200, "NODE ID|NOTE|VALUE\n" + id + "||2024-03-05T10:00:07Z",
			"NODE ID" + strings.Repeat(" ", 21) + "NOTE   VALUE\n" + id + "          2024-03-05T10:00:07Z\n",
		},
		"the least telling goes": {20, "NAME|DRIVER|STATUS\nlong-name|long-driver|long-state", "NAME       STATUS\nlong-name  lo…-state\n"},
		"an error goes below its row": {
			20, "NAME|ERROR\na|no suitable node for this task\nb|", "NAME\na\n  no suitable node\n  for this task\nb\n",
		},
	} {
		var rows [][]string
		for line := range strings.SplitSeq(c.table, "\n") {
			rows = append(rows, strings.Split(line, "|"))
		}
		var out bytes.Buffer
		p := cli.Printer{Out: &out, Width: c.width, Now: time.Date(2024, 4, 1, 0, 0, 0, 0, time.UTC)}
		if err := p.Table(headings(rows[0]...), rows[1:]...); err != nil || out.String() != c.want {
			t.Errorf("%s: got %v\n%swant\n%s", name, err, &out, c.want)
		}
	}
}

func TestStreamFits(t *testing.T) {
	var out bytes.Buffer
	s, err := cli.NewStream(cli.Printer{Out: &out, Width: 24}, headings("ID", "NAME", "STATE", "MESSAGE"),
		[]string{strings.Repeat("x", 25), strings.Repeat("x", 12), "running"})
	if err == nil {
		err = s.Print([]string{"0123456789abcdefghijklmno", "shop_backend_worker.12", "running", "why"})
	}
	if want := "NAME          STATE\nshop_backend_worker.12  running\n  message: why\n"; err != nil || out.String() != want {
		t.Errorf("got %v\n%swant\n%s", err, &out, want)
	}
}

func TestTextKeepsEscapesAsText(t *testing.T) {
	var out bytes.Buffer
	if err := (cli.Printer{Out: &out, Width: 80}).Text("a\t\x1b[8mb\n"); err != nil || out.String() != "a\t\\x1b[8mb\n" {
		t.Errorf("got %q, %v", &out, err)
	}
}

func TestForPeople(t *testing.T) {
	now := time.Date(2030, 1, 1, 21, 0, 0, 0, time.FixedZone("Tokyo", 9*60*60))
	for text, want := range map[string]string{
		"It starts again at 2030-01-01T12:00:02Z.":                        "It starts again in 2s.",
		"It starts again at 2030-01-01T11:59:59Z.":                        "It starts again now.",
		"the run failed at 2030-01-01T11:00:00Z: task: non-zero exit (3)": "the run failed at Jan 01 20:00:00: exit code 3",
		"to see it: ctl diff --from 2030-01-01T11:00:00Z":                 "to see it: ctl diff --from 2030-01-01T11:00:00Z",
		"at 2030-13-01T11:00:00Z":                                         "at 2030-13-01T11:00:00Z",
	} {
		if got := cli.ForPeople(text, now); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestWrapKeepsACommandOnOneLine(t *testing.T) {
	const want = "- it has failed; to see why:\n  ctl service why web\n"
	if got := cli.Wrap("it has failed; to see why: ctl service why web", "- ", "  ", 36); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCanvasErasesBrokenLines(t *testing.T) {
	var out bytes.Buffer
	canvas := &cli.Canvas{Out: &out}
	for _, text := range []string{"1234\n12345\n", "1234\n12345\n", "x\n"} {
		frame := &cli.Frame{Width: 4, Height: 4}
		frame.WriteString(text)
		if err := canvas.Draw(frame); err != nil || !frame.Fits() {
			t.Fatalf("%q: fits %v, %v", text, frame.Fits(), err)
		}
	}
	if want := "1234\n12345\n\x1b[3A\x1b[Jx\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}
