package supervised

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestOnlyACompleteInputEnds(t *testing.T) {
	for _, input := range []string{"", "a", strings.Repeat("a", 3*frameSize)} {
		var frames, got bytes.Buffer
		if err := Frame(&frames, iotest.DataErrReader(strings.NewReader(input))); err != nil {
			t.Fatal(err)
		}
		all := frames.Bytes()
		if err := Unframe(&got, &frames); err != nil || got.String() != input {
			t.Errorf("%d bytes arrive as %d, with %v", len(input), got.Len(), err)
		}

		for _, cut := range []int{0, len(all) / 2, len(all) - headerSize, len(all) - 1} {
			if Unframe(io.Discard, bytes.NewReader(all[:cut])) == nil {
				t.Errorf("%d of %d bytes are taken for the whole", cut, len(all))
			}
		}
	}

	var frames bytes.Buffer
	err := Frame(&frames, iotest.TimeoutReader(strings.NewReader("a")))
	if err == nil || Unframe(io.Discard, &frames) == nil {
		t.Error("an input that cannot be read is taken for the whole")
	}
}

func TestCutSummary(t *testing.T) {
	want := Summary{Stdout: 1 << 40, Stderr: 2}
	line := want.Line("job")
	for _, before := range []string{"", "an unfinished line"} {
		if output, got := CutSummary(before+line, "job"); output != before || got == nil || *got != want {
			t.Errorf("after %q: got %q and %v", before, output, got)
		}
	}
	for _, message := range []string{"text\n", want.Line("other"), line[:len(line)-10]} {
		if output, got := CutSummary(message, "job"); output != message || got != nil {
			t.Errorf("%q: got %q and %v", message, output, got)
		}
	}
}
