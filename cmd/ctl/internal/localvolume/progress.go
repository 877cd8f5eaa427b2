package localvolume

import (
	"fmt"
	"time"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
)

// logInterval is the time between two lines of progress where no line can be replaced.
const logInterval = 10 * time.Second

// progress shows how a copy goes, on standard error.
type progress struct {
	env    *command.Env
	canvas cli.Canvas

	last     holdfast.VolumeProgress // the one in the last line
	loggedAt time.Time
}

func newProgress(env *command.Env) *progress {
	return &progress{env: env, canvas: cli.Canvas{Out: env.Streams.Err}}
}

func (p *progress) show(r *holdfast.ContainerResponse) {
	switch copied := r.Result.GetCopied(); {
	case p.env.Quiet():
	case r.Notice != "":
		p.note(r.Notice)
	case copied != nil:
		p.note(fmt.Sprintf("copied the volume %s: %s, %s", copied.Name, display.Count(int(copied.Files), "file"), display.Size(copied.Bytes)))
	case r.Progress != nil:
		p.update(r.Progress)
	}
}

func (p *progress) note(text string) {
	p.clear()
	if !p.env.Quiet() {
		p.env.Notef("%s", text)
	}
}

func (p *progress) clear() { p.draw("") }

// draw replaces the line of progress on a terminal. It returns false if there is no terminal.
func (p *progress) draw(text string) bool {
	var frame cli.Frame
	frame.Width, frame.Height = p.env.Streams.ErrSize(p.env.Lookup)
	if frame.Width == 0 {
		return false
	}
	frame.WriteString(text)
	p.canvas.Draw(&frame) //nolint:errcheck,gosec // there is nowhere to report it
	return true
}

func (p *progress) update(now *holdfast.VolumeProgress) {
	if now.Volume != p.last.Volume { // the first report comes about a second after the start
		p.last, p.loggedAt = holdfast.VolumeProgress{Volume: now.Volume}, time.Now().Add(-time.Second)
	}

	took := time.Since(p.loggedAt)
	line := cli.Clean(describe(now, float64(now.Bytes-p.last.Bytes)/max(took, time.Second).Seconds()))
	isDrawn := p.draw(line + "\n")
	if !isDrawn && took < logInterval {
		return
	}
	if !isDrawn {
		p.env.Notef("%s", line)
	}
	p.last, p.loggedAt = *now, time.Now()
}

// describe words the progress of a copy. The total is an estimate, which an archive of small files can exceed.
func describe(p *holdfast.VolumeProgress, bytesPerSecond float64) string {
	size := display.Size(p.Bytes)
	if p.Total > p.Bytes {
		size += " of about " + display.Size(p.Total)
	}
	return fmt.Sprintf("copying %s: %s, %s/s", p.Volume, size, display.Size(int64(bytesPerSecond)))
}
